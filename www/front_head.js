// Runs before a story's page is rendered: redirects old links to the lab, and applies the visitor's language and theme.
{
  const root = document.documentElement;
  const site = new URL(document.querySelector("meta[name=site]").content, location.href);
  const isFrontPage = location.pathname.replace(/index\.html$/, "") === site.pathname;
  const stored = (name) => {
    try {
      return localStorage.getItem(name);
    } catch {
      return null;
    }
  };

  // The lab used to be at this URL. Old links to it have a fragment that begins with a digit, and old iframes have `?embed`.
  const forwardsToLab = () => {
    const isLab = /^#\d/.test(location.hash) || new URLSearchParams(location.search).has("embed");
    if (isLab) location.replace(new URL(`lab.html${location.search}${location.hash}`, site));
    return isLab;
  };
  addEventListener("hashchange", forwardsToLab);

  // Redirect Korean browsers, unless the visitor comes from another page of this site and so has chosen the language.
  const prefersKorean = /^ko\b/i.test(stored("lang") ?? navigator.language);
  if (!forwardsToLab() && isFrontPage && prefersKorean && !document.referrer.startsWith(site.href)) {
    location.replace(new URL(`ko/${location.hash}`, site));
  }

  if (stored("theme")) root.dataset.theme = stored("theme");
  // Without this attribute the page shows no controls.
  root.dataset.program = "loading";
}
