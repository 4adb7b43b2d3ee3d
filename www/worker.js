// The web worker that runs searches. The first message has the compiled wasm module and a task; later messages control the job.
addEventListener(
  "message",
  async ({ data: [program, task] }) => {
    const { default: load, Work } = await import("./app.js");
    await load({ module_or_path: program });
    const work = new Work(task);
    let next;
    const goOn = () => {
      const news = work.go_on();
      if (news === undefined) return;
      postMessage(news);
      // Yield to the event loop, so that control messages can arrive.
      next = setTimeout(goOn);
    };
    addEventListener("message", ({ data }) => {
      clearTimeout(next);
      work.hear(data);
      goOn();
    });
    goOn();
  },
  { once: true },
);
