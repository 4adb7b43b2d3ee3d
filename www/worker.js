// The web worker that runs searches. The first message has the compiled wasm module and a task; later messages control the job.

// The page learns of a failure from the worker's error event, which a rejected promise or an unreadable message does not fire.
addEventListener("unhandledrejection", ({ reason }) => reportError(reason));
addEventListener("messageerror", () => reportError(new Error("The worker could not read a message.")));

async function load([program, task]) {
  const { default: instantiate, Work } = await import("./app.js");
  await instantiate({ module_or_path: program });
  return new Work(task);
}

let loaded;
let next;

function goOn(work) {
  const news = work.go_on();
  if (news === undefined) return;
  postMessage(news);
  // Yield to the event loop, so that control messages can arrive.
  next = setTimeout(goOn, 0, work);
}

addEventListener("message", async ({ data }) => {
  const isTask = !loaded;
  loaded ??= load(data);
  const work = await loaded;
  clearTimeout(next);
  if (!isTask) work.hear(data);
  goOn(work);
});
