// The login page, and the ways in and out of a login.
import { consult, get, read, Refused } from "./api.js";
import { el, field, fill, problem } from "./dom.js";
import { view } from "./view.js";

/**
 * loginPage shows the form, and calls enter after a login. If unsaved is true, the identity provider opens
 * in another tab, so that this tab keeps its input.
 * @param {HTMLElement} place
 * @param {AbortSignal} left
 * @param {boolean} unsaved
 * @param {() => void} enter
 */
export function loginPage(place, left, unsaved, enter) {
  const provider = el("div", {});
  const answer = el("div", {});
  const button = el("button.main", {}, "Log in");
  const form = el("form.login", {},
    el("h1", {}, "Port67"),
    unsaved && el("p.warn", {}, "Your login has ended. Log in again to continue with your input."),
    field("name", { autocomplete: "username", required: true }, "Name"),
    field("password", { type: "password", autocomplete: "current-password", required: true }, "Password"),
    button,
    provider,
    answer,
    el("p.faint", {}, "No account yet? On a node, as root: ",
      el("code", {}, "dhcpctl user add NAME --role editor")));
  form.onsubmit = async (event) => {
    event.preventDefault();
    if (button.ariaBusy) return;
    button.ariaBusy = "true";
    fill(answer);
    const values = Object.fromEntries(new FormData(form));
    await consult("/session", values).then(enter, (e) => fill(answer, problem(e)));
    button.ariaBusy = null;
  };
  fill(place, form);
  form.querySelector("input")?.focus();
  const load = (/** @type {AbortSignal} */ signal) => get("/sign-in/provider", {}, signal);
  view(provider, left, load,
    ({ name, url }) => url && el("a", { href: url, target: unsaved && "_blank" }, `Sign in with ${name}`),
    { every: 10_000 });
  if (!unsaved) return;
  addEventListener("focus", () => get("/session").then(({ name }) => name && enter(), () => {}),
    { signal: left });
}

/** followLink logs in with the one-time link in the URL, if there is one, and removes it from the URL. */
export async function followLink() {
  const link = location.hash.match(/^#\/link\/(.+)/)?.[1];
  if (!link) return;
  history.replaceState(null, "", "#/");
  await consult("/session", { link });
}

const patience = 15_000; // ms; a node without a quorum answers after about 7 s

/** endLogin deletes the cookie and revokes the login. It returns a warning if only the cookie is gone. */
export async function endLogin() {
  try {
    await read("DELETE", "/session", undefined, AbortSignal.timeout(patience));
    return "";
  } catch (e) {
    if (!(e instanceof Refused && e.status === 409)) {
      const words = "You are still logged in, because this node did not respond to the logout. Try again.";
      throw new Error(words, { cause: e });
    }
    return (
      "This browser is logged out, but the cluster could not revoke the login. The login stays valid " +
      `until it expires, or until an administrator revokes it under Settings, Accounts. Cause: ${e.message}`
    );
  }
}
