// Loads the wasm program for a story's figures and shows the progress. Button presses during loading are queued and replayed.
const root = document.documentElement;
const figures = [...document.querySelectorAll("[data-figure]")];
const isEmbedded = figures[0].dataset.place === "frame";

// Saves a setting in the browser. The lab reads the same settings.
function remember(name, value) {
  try {
    localStorage.setItem(name, value);
    localStorage.setItem("settings", document.querySelector("meta[name=settings-format]").content);
  } catch {
    // If storage is unavailable, the choice applies to this page only.
  }
}

const themeSwitch = document.querySelector("[data-theme-switch]");
const isDark = () => (root.dataset.theme ? root.dataset.theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches);
themeSwitch?.setAttribute("aria-pressed", isDark());
themeSwitch?.addEventListener("click", () => {
  root.dataset.theme = isDark() ? "light" : "dark";
  remember("theme", root.dataset.theme);
  themeSwitch.setAttribute("aria-pressed", isDark());
});
document.querySelector("[data-language]")?.addEventListener("click", ({ currentTarget }) => remember("lang", currentTarget.lang));

const embedCode = document.querySelector("[data-embed-code]");
if (embedCode && parent === window) {
  const frame = Object.assign(document.createElement("iframe"), { src: location.href, title: document.title, loading: "lazy" });
  for (const [name, value] of Object.entries({ width: "100%", height: 680, frameborder: 0 })) frame.setAttribute(name, value);
  embedCode.value = frame.outerHTML;
  embedCode.addEventListener("focus", () => embedCode.select());
  embedCode.parentElement.hidden = false;
}

// Replaces each caption with a notice: "loading", "failed", "too-old" or "stopped".
function announce(state) {
  root.dataset.program = state;
  for (const figure of figures.filter((figure) => !figure.querySelector("[data-notice]"))) {
    figure.querySelector("[data-caption]")?.after(figure.nextElementSibling.content.cloneNode(true));
  }
}

function showProgress(share) {
  for (const button of document.querySelectorAll("[data-press=send]")) {
    const bar = Object.assign(document.createElement("progress"), { value: share, ariaHidden: "true" });
    button.replaceChildren(`${button.closest("[data-figure]").dataset.loading} ${Math.floor(share * 100)}%`, bar);
  }
}

// Content-Length is the compressed size, so the build writes the uncompressed size into the page.
async function download() {
  const bytes = Number(document.querySelector("[data-program-bytes]").dataset.programBytes);
  const response = await fetch(new URL("front_bg.wasm", import.meta.url));
  if (!response.ok) throw new Error(`${response.url}: ${response.status}`);
  let loaded = 0;
  const transform = (chunk, next) => {
    loaded += chunk.length;
    showProgress(Math.min(loaded / bytes, 1));
    next.enqueue(chunk);
  };
  return new Response(response.body.pipeThrough(new TransformStream({ transform })), { headers: { "Content-Type": "application/wasm" } });
}

const early = new Map(figures.map((figure) => [figure, []]));
document.addEventListener("click", ({ target }) => {
  if (target.closest("[data-retry]")) return location.reload();
  const control = target.closest("[data-press]");
  early.get(control?.closest("[data-figure]"))?.push(control.dataset.press);
});

const nextTask = () => new Promise((done) => setTimeout(done));

// Replaces a figure's static picture with the live one, restores the focus, and replays the queued button presses.
async function start(program, figure) {
  const control = (name) => [...figure.querySelectorAll(`[data-press="${name}"]`)].find((control) => control.getClientRects().length > 0);
  const focused = figure.contains(document.activeElement) && document.activeElement.dataset.press;
  const presses = early.get(figure);
  early.delete(figure);
  program.mount(figure);
  await nextTask();
  if (focused) control(focused)?.focus({ preventScroll: true });
  // Replay only the first press of the "step" button. After that press, a different button takes its place.
  for (const name of presses.filter((name, index) => name !== "step" || presses.indexOf(name) === index)) {
    control(name)?.click();
    await nextTask();
  }
}

if (CSS.supports("(color: light-dark(white, black)) and selector(:has(a))")) {
  announce("loading");
  showProgress(0);
  addEventListener("error", ({ error }) => error instanceof WebAssembly.RuntimeError && announce("stopped"));
  try {
    const [program, response] = await Promise.all([import("./front.js"), download()]);
    await program.default({ module_or_path: response });
    for (const figure of figures) await start(program, figure);
    root.dataset.program = "ready";
  } catch (error) {
    announce(error instanceof WebAssembly.RuntimeError ? "stopped" : "failed");
    throw error;
  }
  // The service worker loads the lab in the background and caches both programs for offline use. An embedded figure needs neither.
  if (!isEmbedded) navigator.serviceWorker?.register(new URL("sw.js", import.meta.url)).catch(() => {});
} else {
  announce("too-old");
}
