// The service worker: caches the site's files, so that its pages open offline after the first load.
// Several playgrounds can share an origin and its caches, as on GitHub Pages, so cache names include the scope.
const OURS = `playground ${registration.scope} `;
const CACHE = OURS + "VERSION";
const FILES = [/* files */];

// The HTTP cache may still hold the pages of the previous version, so ask the server about every file.
self.addEventListener("install", (event) => {
  event.waitUntil(caches.open(CACHE).then((cache) => cache.addAll(FILES.map((file) => new Request(file, { cache: "no-cache" })))));
});

// A new version activates only once all tabs of the site are closed. Until then, open tabs can load the files of their own version.
self.addEventListener("activate", (event) => {
  const old = (names) => names.filter((name) => name.startsWith(OURS) && name !== CACHE);
  event.waitUntil(caches.keys().then((names) => Promise.all(old(names).map((name) => caches.delete(name)))).then(() => self.clients.claim()));
});

// Pages, questions and samples keep their names when they change, so they are network-first. Other files have a hash in their names.
self.addEventListener("fetch", (event) => {
  const { request } = event;
  const keepsName = request.mode === "navigate" || ["questions/", "samples/"].some((folder) => request.url.startsWith(registration.scope + folder));
  event.respondWith(keepsName ? fetch(request).catch(() => newest(fileOf(request))) : caches.match(request).then((kept) => kept ?? fetch(request)));
});

// The path of the file that a URL opens.
const fileOf = ({ url }) => new URL(url).pathname.replace(/\/$/, "/index.html");

// A file of the latest version that is cached, which may still be waiting to activate. Cache names are in the order of their creation.
async function newest(file) {
  for (const cacheName of (await caches.keys()).filter((name) => name.startsWith(OURS)).reverse()) {
    const kept = await caches.match(file, { cacheName });
    if (kept) return kept;
  }
  return Response.error();
}
