// Loads the dashboard with the session that signedin.js has stored, which a navigation cannot send.

import { sessionHeaders, signIn } from "./api.js";

signIn.token = localStorage.getItem("session");
const response = signIn.token && await fetch("/", { headers: sessionHeaders(), cache: "no-store" }).catch(() => null);
if (response?.ok) {
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  document.head.append(...page.querySelectorAll("link[rel=modulepreload]"));
  page.querySelector("noscript")?.remove();
  document.body = page.body;
  await import("./main.js");
} else {
  location.replace(`/login${location.hash}`);
}
