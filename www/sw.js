// Keeps the files of the page, so that it opens without a network once it was loaded.
// Several playgrounds can share an origin, as on GitHub Pages, and so its caches.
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
  // The page itself comes from the network where there is one, so that a new version is seen. Every other file has a name of its own for each version.
  event.respondWith(
    request.mode === "navigate"
      ? fetch(request).catch(() => caches.match(pageOf(request)))
      : caches.match(request).then((kept) => kept ?? fetch(request)),
  );
});

// The file that an address opens.
const pageOf = ({ url }) => new URL(url).pathname.replace(/\/$/, "/index.html");

// What is fetched when somebody asks for it keeps its name when it changes, so the network comes first. What was opened once opens without it too.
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
