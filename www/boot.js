// Loads the program, hands out its API as window.playground, and says what is wrong when it cannot.
const trouble = document.getElementById("trouble");
const replay = trouble.querySelector("pre");

// Shows a section of lab.html in place of the page.
function say(section) {
  section.hidden = false;
  document.getElementById("app").hidden = true;
}

// In a frame, the page around it lets time run, and hears what happens. docs/reference/javascript.md lists the messages.
function serve({ facts, pause, play, seek, state }) {
  let next = state().facts;
  const tell = (message) => parent.postMessage(message, "*");
  const acts = { play, pause, seek: ({ time }) => seek(Number(time)) };
  addEventListener("message", ({ source, data }) => {
    if (source === parent && Object.hasOwn(acts, data?.playground)) acts[data.playground](data);
  });
  setInterval(() => {
    const events = facts(next);
    if (events.length === 0) return;
    next = events.at(-1).number + 1;
    tell({ playground: "events", events });
  }, 100);
  tell({ playground: "ready" });
}

// Copies a text; where the clipboard is out of reach, selects the element that shows it for the person to copy.
function copy(text, shown) {
  const select = () => getSelection().selectAllChildren(shown);
  if (navigator.clipboard) navigator.clipboard.writeText(text).catch(select);
  else select();
}

for (const button of document.querySelectorAll("button.reload")) button.addEventListener("click", () => location.reload());
document.getElementById("trouble-copy").addEventListener("click", () => copy(replay.textContent, replay));

// Copies a block of commands, or with a selector all it finds, each under its time.
document.addEventListener("click", ({ target }) => {
  const button = target.closest("[data-copy]");
  if (!button) return;
  const all = button.dataset.copy;
  const block = (one) => `# ${one.querySelector("time").textContent} ${one.querySelector(".script-note").textContent}`.trim() + `\n${one.querySelector("pre").textContent}\n`;
  if (all) copy([...document.querySelectorAll(all)].map(block).join("\n"), document.querySelector(all).parentNode);
  else copy(button.closest("li").querySelector("pre").textContent, button.closest("li").querySelector("pre"));
});

// Until the program runs, the page's own words follow the language and the theme that it will choose.
function applySettings() {
  const root = document.documentElement;
  root.lang = new URLSearchParams(location.search).get("lang") ?? navigator.language;
  try {
    if (!location.search.includes("lang=")) root.lang = localStorage.lang ?? root.lang;
    if (localStorage.theme) root.dataset.theme = localStorage.theme;
  } catch {
    // The browser may refuse storage.
  }
}

// Shows how much of the program has arrived. Its length is unknown, because the header tells the compressed one.
async function showProgress(response) {
  const reader = response.body.getReader();
  let bytes = 0;
  for (let part; !(part = await reader.read()).done; ) {
    bytes += part.value.length;
    for (const place of document.querySelectorAll("[data-loaded]")) place.textContent = `(${(bytes / 1e6).toFixed(1)} MB)`;
  }
}

if (CSS.supports("color", "light-dark(white, black)")) {
  let program;
  // A panic shows itself; a stack that overflows, or a call into a program that has ended, shows here.
  addEventListener("error", ({ error }) => {
    if (!(error instanceof WebAssembly.RuntimeError || error instanceof RangeError)) return;
    try {
      program.trouble(String(error));
    } catch {
      replay.textContent ||= String(error);
      say(trouble);
    }
  });
  try {
    applySettings();
    const wasm = await fetch(document.querySelector("link[type='application/wasm']").href);
    showProgress(wasm.clone()).catch(() => {});
    program = await import("./app.js");
    await program.default({ module_or_path: wasm });
    const { apply, drawn, events, facts, fingerprint, incident, link, pause, play, run, seek, state, trace } = program;
    window.playground = { apply, drawn, events, facts, fingerprint, incident, link, pause, play, run, seek, state, trace };
  } catch (error) {
    // A panic has said so already.
    if (trouble.hidden) say(document.getElementById("not-loaded"));
    throw error;
  }
  if (parent !== window && new URLSearchParams(location.search).has("embed")) serve(window.playground);
  // The page works without it too, only not offline. Where a cluster runs behind the page, a worker that another page left would answer in its place.
  const workers = navigator.serviceWorker;
  if (document.querySelector("meta[name=cluster]")) workers?.getRegistrations().then((old) => old.forEach((worker) => worker.unregister()));
  else workers?.register("sw.js").catch(() => {});
} else {
  say(document.getElementById("too-old"));
}
