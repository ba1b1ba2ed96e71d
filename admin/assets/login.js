// Keeps the view of a shared link. Browsers carry the fragment over to the redirect that follows the login.

addEventListener("submit", ({ target }) => { target.action = "/login" + location.hash; });
addEventListener("click", () => sessionStorage.setItem("view", location.hash.slice(1))); // for signedin.js
