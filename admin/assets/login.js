// Keeps the view of a shared link. Browsers carry the fragment over to the redirect that follows the login.

addEventListener("submit", ({ target }) => { target.action = "/login" + location.hash; });

// signedin.js opens the saved view. The page of a refused sign-in has another path, and must not replace it.
const saveView = () => ["/", "/login"].includes(location.pathname) &&
  sessionStorage.setItem("view", location.hash.slice(1));
addEventListener("click", saveView);
