// Meridian beacon: connects to each location, whose gateway measures the round-trip time.
(function (config) {
  "use strict";
  const connections = 3;
  const storageKey = "meridian-beacon";
  const attributes = document.currentScript ? document.currentScript.dataset : {};
  // A secure page cannot fetch over plain HTTP.
  const urls = config.urls.filter((url) => location.protocol !== "https:" || url.startsWith("https:"));

  function setting(name, fallback) {
    const value = parseFloat(attributes[name]);
    return value >= 0 ? value : fallback;
  }

  function due() {
    if (Math.random() * 100 >= setting("percent", 100)) return false;
    const interval = setting("interval", 60) * 60000;
    if (interval === 0) return true;
    try {
      if (Math.abs(Date.now() - localStorage.getItem(storageKey)) < interval) return false;
      localStorage.setItem(storageKey, Date.now());
      return true;
    } catch {
      return Math.random() < 0.1; // earlier page views are unknown without storage
    }
  }

  // The gateway closes the connection after each response.
  async function ping(url) {
    for (let i = 0; i < connections; i++) {
      const timeout = new AbortController();
      setTimeout(() => timeout.abort(), 5000);
      await fetch(url, { credentials: "omit", cache: "no-store", referrerPolicy: "no-referrer", priority: "low", signal: timeout.signal });
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }

  // The name has no address. The query alone shows which resolver this client uses.
  function lookUp(name) {
    const link = document.createElement("link");
    link.rel = "dns-prefetch";
    link.href = "//" + name;
    document.head.appendChild(link);
  }

  function run() {
    if ((urls.length === 0 && !config.lookup) || !due()) return;
    if (config.lookup) lookUp(config.lookup);
    for (const url of urls) ping(url).catch(() => {});
  }

  if (document.readyState === "complete") setTimeout(run);
  else addEventListener("load", () => setTimeout(run), { once: true });
})
