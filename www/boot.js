// Loads the wasm program, exposes its API as window.playground, and shows an error if loading fails.
const trouble = document.getElementById("trouble");
const replay = trouble.querySelector("pre");

// Shows a section of lab.html in place of the page.
function say(section) {
  section.hidden = false;
  document.getElementById("app").hidden = true;
}

// In an iframe, lets the parent page control playback and sends it the events of the run. docs/reference/javascript.md lists the messages.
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

// Copies text to the clipboard. If the clipboard is unavailable, selects the element that shows the text so that the user can copy it.
function copy(text, shown) {
  const select = () => getSelection().selectAllChildren(shown);
  if (navigator.clipboard) navigator.clipboard.writeText(text).catch(select);
  else select();
}

for (const button of document.querySelectorAll("button.reload")) button.addEventListener("click", () => location.reload());
document.getElementById("trouble-copy").addEventListener("click", () => copy(replay.textContent, replay));

// Copies the commands beside a copy button.
document.addEventListener("click", ({ target }) => {
  const shown = target.closest("[data-copy]")?.closest("li").querySelector("pre");
  if (shown) copy(shown.textContent, shown);
});

// Applies the language and theme that the program will choose, so that the static text matches while it loads.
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

// Shows how many bytes of the program have arrived. The total is unknown, because Content-Length is the compressed size.
async function showProgress(response) {
  const reader = response.body.getReader();
  let bytes = 0;
  for (let part; !(part = await reader.read()).done; ) {
    bytes += part.value.length;
    for (const place of document.querySelectorAll("[data-loaded]")) place.textContent = `(${(bytes / 1e6).toFixed(1)} MB)`;
  }
}

if (CSS.supports("(color: light-dark(white, black)) and selector(:has(a))")) {
  let program;
  // The program reports its own panics. This handles stack overflows and calls into a program that has already crashed.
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
    // After a panic, the crash report is already shown.
    if (trouble.hidden) say(document.getElementById("not-loaded"));
    throw error;
  }
  if (parent !== window && new URLSearchParams(location.search).has("embed")) serve(window.playground);
  // The service worker is only needed offline. If a cluster's server serves this page, unregister old workers, which would intercept its requests.
  const workers = navigator.serviceWorker;
  if (document.querySelector("meta[name=cluster]")) workers?.getRegistrations().then((old) => old.forEach((worker) => worker.unregister()));
  else workers?.register("sw.js").catch(() => {});
} else {
  say(document.getElementById("too-old"));
}
