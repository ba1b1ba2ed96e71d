// Takes a new session to the next dashboard that responds, and finally opens the one at which the sign-in began.

const form = document.forms[0];
if (form.elements.session.value) localStorage.setItem("session", form.elements.session.value); // for resume.js

const remaining = () => [...form.querySelectorAll("[name=remaining]")];

await Promise.all(remaining().map((input) =>
  fetch(`${input.value}/login/share`, { signal: AbortSignal.timeout(3000) }).catch(() => input.remove())));

const [next] = remaining();
const home = form.elements.home.value || location.origin;
if (next) {
  next.remove();
  form.action = `${next.value}/login/share`;
  form.submit();
} else if (home !== location.origin) {
  location.replace(`${home}/login/done`); // only that site can read the saved view
} else {
  location.replace(`/#${sessionStorage.getItem("view") ?? ""}`);
}
