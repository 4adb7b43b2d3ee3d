// Kafka Playground as an ES module, for use in your own page. It exports the same functions as window.playground.
import load from "./app.js";
export { apply, drawn, events, facts, fingerprint, incident, link, pause, play, run, seek, state, trace } from "./app.js";

/** Resolves when the program has loaded; await it before calling the functions. If the page has an #app element, the playground is rendered there. */
export const ready = load();
