// The service worker: caches the page's files, so that the page opens offline after the first load.
// Several playgrounds can share an origin and its caches, as on GitHub Pages, so cache names include the scope.
const OURS = `playground ${registration.scope} `;
const CACHE = OURS + "VERSION";
const FILES = [/* files */];

self.addEventListener("install", (event) => {
  event.waitUntil(caches.open(CACHE).then((cache) => cache.addAll(FILES)).then(() => self.skipWaiting()));
});

self.addEventListener("activate", (event) => {
  const old = (names) => names.filter((name) => name.startsWith(OURS) && name !== CACHE);
  event.waitUntil(caches.keys().then((names) => Promise.all(old(names).map((name) => caches.delete(name)))).then(() => self.clients.claim()));
});

self.addEventListener("fetch", (event) => {
  const { request } = event;
  const isOnDemand = ["questions/", "samples/"].some((folder) => request.url.startsWith(registration.scope + folder));
  if (isOnDemand) return event.respondWith(onDemand(request));
  // Pages are network-first, so that a new version is picked up. Other files are cache-first, because their names change with each version.
  event.respondWith(
    request.mode === "navigate"
      ? fetch(request).catch(() => caches.match(pageOf(request)))
      : caches.match(request).then((kept) => kept ?? fetch(request)),
  );
});

// The path of the file that a URL opens.
const pageOf = ({ url }) => new URL(url).pathname.replace(/\/$/, "/index.html");

// Files fetched on demand keep their names when they change, so try the network first. Once fetched, they are also available offline.
async function onDemand(request) {
  const cache = await caches.open(CACHE);
  try {
    const answer = await fetch(request);
    if (answer.ok) await cache.put(request, answer.clone());
    return answer;
  } catch {
    return (await cache.match(request)) ?? Response.error();
  }
}
