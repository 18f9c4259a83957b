// The application frame: login, routing between pages, and the cluster status.
import { get, may, me, post, remove } from "./api.js";
import { el, fill, quorumClass, problem } from "./dom.js";
import { accounts, ownPassword } from "./accounts.js";
import { audit } from "./audit.js";
import { configuration, forget } from "./configuration.js";
import { device, deviceOf } from "./device.js";
import { doctor } from "./doctor.js";
import { events as eventsPage } from "./events.js";
import { explain } from "./explain.js";
import { lease, leases } from "./leases.js";
import { map } from "./map.js";
import { names } from "./names.js";
import { overview } from "./overview.js";
import { reservations } from "./reservations.js";
import { subnets } from "./subnets.js";

// Each entry has a path, a title, a function and, optionally, the required role. The function receives the container to fill, the rest of the path,
// the query parameters, and a signal that is aborted when the page is left.
const pages = [
  ["", "Overview", overview],
  ["leases", "Leases", (at, rest, ...more) => (rest ? lease : leases)(at, rest, ...more)],
  ["reservations", "Reservations", reservations],
  ["names", "Names", names],
  ["subnets", "Subnets", subnets],
  ["events", "Events", eventsPage],
  ["explain", "Explain", explain],
  ["doctor", "Doctor", doctor],
  ["configuration", "Configuration", configuration],
  ["audit", "Audit", audit],
  ["accounts", "Accounts", accounts, "ROLE_ADMINISTRATOR"],
];
const others = [["device", "Device", device], ["map", "Address map", map]]; // not in the navigation bar

const header = document.querySelector("header");
const main = document.querySelector("main");
const silence = 5000; // ms; a node sends its status every second
let left = new AbortController();
let events;
let watch;

/** leave aborts the requests of the current page, and closes its dialog. */
function leave() {
  left.abort();
  document.querySelector("dialog")?.close();
}

async function show() {
  leave();
  left = new AbortController();
  const [path, parameters] = location.hash.replace(/^#\/?/, "").split("?");
  const [name, ...rest] = path.split("/");
  const [, title, page] = [...pages, ...others].find((p) => p[0] === name) ?? pages[0];
  document.title = `${title} · Port67`;
  header.querySelector("[name=device]").value = name === "device" ? decodeURIComponent(rest.join("/")) : "";
  for (const a of document.querySelectorAll("nav a")) a.ariaCurrent = a.textContent === title ? "page" : null;
  const place = el("div", {}, el("h1", {}, title));
  fill(main, place);
  try {
    await page(place, rest.map(decodeURIComponent).join("/"), new URLSearchParams(parameters), left.signal);
  } catch (e) {
    if (!left.signal.aborted) place.append(problem(e));
  }
}

/** listen subscribes to the cluster status, and passes it on to the pages as the event "cluster". */
function listen() {
  events?.close();
  const source = events = new EventSource("/live");
  const margin = document.querySelector("#margin");
  const lost = () => {
    margin.className = "bad";
    margin.textContent = "this node does not answer";
  };
  const resetTimer = () => {
    // A timer is needed because a node that loses power does not close the connection, and a browser does not reconnect after an error.
    clearTimeout(watch);
    watch = setTimeout(() => {
      lost();
      listen();
    }, silence);
  };
  resetTimer();
  source.onmessage = ({ data }) => {
    resetTimer();
    const status = JSON.parse(data);
    margin.className = quorumClass(status);
    const [brief] = status.quorum_margin.split(":");
    if (margin.textContent !== brief) margin.textContent = brief;
    dispatchEvent(new CustomEvent("cluster", { detail: status }));
  };
  source.onerror = () => {
    lost();
    if (source.readyState === EventSource.CLOSED) get("/v1/whoami").catch(() => {}); // The login may have expired.
  };
}

function login() {
  events?.close();
  clearTimeout(watch);
  leave();
  header.hidden = true;
  document.title = "Log in · Port67";
  const place = el("div", {});
  const form = el("form.login", {}, el("h1", {}, "Port67"),
    el("label", {}, "Name", el("input", { name: "name", autocomplete: "username", required: true })),
    el("label", {}, "Password",
      el("input", { name: "password", type: "password", autocomplete: "current-password", required: true })),
    el("button.main", {}, "Log in"), place,
    el("p.faint", {}, "No account yet? On a node, as root: ", el("code", {}, "dhcpctl user add NAME --role editor")));
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    try {
      await post("/session", Object.fromEntries(new FormData(form)));
      await enter();
    } catch (e) {
      fill(place, problem(e));
    }
  });
  fill(main, form);
  form.elements.name.focus();
  get("/sign-in/provider").then(({ name, url }) => url && place.before(el("a", { href: url }, `Sign in with ${name}`)), () => {});
}

/** enter shows the console to a user who is authenticated by a login or a certificate. */
async function enter() {
  Object.assign(me, await get("/v1/whoami"));
  fill(document.querySelector("nav"), pages.filter(([, , , role]) => !role || may(role)).map(([name, title]) => el("a", { href: "#/" + name }, title)));
  fill(document.querySelector("#who"), me.auth_method === "login"
    ? [el("button.plain", { onclick: () => ownPassword(login), "aria-label": `${me.name}: change your password` }, me.name),
      el("button.plain", { onclick: logOut }, "Log out")]
    : el("span.faint", {}, me.name));
  header.hidden = false;
  listen();
  await show();
}

/** follow logs in with the one-time link in the URL, if there is one, and removes the link from the URL. */
async function follow() {
  const link = location.hash.match(/^#\/link\/(.+)/)?.[1];
  if (!link) return;
  history.replaceState(null, "", "#/");
  await post("/session", { link });
}

async function logOut() {
  await remove("/session");
  forget();
  login();
}

document.querySelector("#find").addEventListener("submit", (event) => {
  event.preventDefault();
  const wanted = event.target.elements.device.value.trim();
  if (!wanted) return;
  if (location.hash === deviceOf(wanted)) show();
  else location.hash = deviceOf(wanted);
});
document.querySelector(".skip").addEventListener("click", (event) => {
  event.preventDefault(); // The URL fragment selects the page, so it must not change.
  main.focus();
});
addEventListener("hashchange", () => {
  show();
  main.focus({ preventScroll: true });
});
let forgotten = false;
addEventListener("unauthenticated", async () => {
  if (!header.hidden || forgotten) return login();
  forgotten = true; // An expired cookie takes precedence over the browser's client certificate.
  await remove("/session");
  enter().catch(() => {});
});
follow().then(enter, (e) => {
  login();
  main.querySelector("form").prepend(problem(e));
}).catch((e) => e.status !== 401 && fill(main, problem(e)));
