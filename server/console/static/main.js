// The application frame: login, routing between pages, and the cluster status.
import { get, may, me, post, remove } from "./api.js";
import { el, fill, many, person, quorumClass, problem } from "./dom.js";
import { accounts, ownPassword } from "./accounts.js";
import { criticalOf } from "./alarms.js";
import { audit } from "./audit.js";
import { configuration, forget } from "./configuration.js";
import { device } from "./device.js";
import { blockedDevices } from "./deviceblock.js";
import { devices } from "./devices.js";
import { doctor } from "./doctor.js";
import { events as eventsPage } from "./events.js";
import { explain } from "./explain.js";
import { byName, findField } from "./find.js";
import { lease, leases } from "./leases.js";
import { helpOn } from "./manual.js";
import { map } from "./map.js";
import { menu } from "./menu.js";
import { names } from "./names.js";
import { nodes } from "./nodes.js";
import { noticeOf, showNotice } from "./notice.js";
import { overview } from "./overview.js";
import { alarmHistory } from "./history.js";
import { reservations } from "./reservations.js";
import { subnets } from "./subnets.js";

// Each tab has a title and its pages. Each page has a path, a title, a function and, optionally, the required role. The function receives the container
// to fill, the rest of the path, the query parameters, and a signal that is aborted when the page is left.
const tabs = [
  ["Overview", [["", "Status", overview], ["doctor", "Doctor", doctor]]],
  ["Devices", [["devices", "All devices", devices], ["leases", "Leases", (at, rest, ...more) => (rest ? lease : leases)(at, rest, ...more)], ["reservations", "Reservations", reservations],
    ["blocked", "Blocked", blockedDevices], ["names", "Names", names], ["explain", "Explain", explain], ["device", "Device", device]]],
  ["Subnets", [["subnets", "Subnets", byName(subnets)], ["map", "Address map", byName(map)]]],
  ["Activity", [["events", "Events", eventsPage], ["history", "Past alarms", alarmHistory], ["audit", "Audit", audit]]],
  ["Settings", [["configuration", "Configuration", configuration], ["nodes", "Nodes", nodes], ["accounts", "Accounts", accounts, "ROLE_ADMINISTRATOR"]]],
];
const unlisted = ["device", "map"]; // pages without a link in the navigation

/** route returns the tab and the page for a path. The name of a tab selects its first page. */
function route(name) {
  const [tab, pages] = tabs.find(([title, all]) => title.toLowerCase() === name || all.some(([path]) => path === name)) ?? tabs[0];
  return { tab, pages, current: pages.find(([path]) => path === name) ?? pages[0] };
}

const header = document.querySelector("header");
const main = document.querySelector("main");
const silence = 5000; // ms; a node sends its status every second
const alarmsEvery = 5; // statuses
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
  const { tab, pages, current } = route(name);
  const [, title, page] = current;
  document.title = `${current[0] ? title : tab} · Port67`;
  header.querySelector("[name=device]").value = name === "device" ? decodeURIComponent(rest.join("/")) : "";
  for (const a of header.querySelectorAll("nav a")) a.ariaCurrent = a.textContent === tab ? "page" : null;
  header.querySelector("#help").href = helpOn(current[0]);
  const listed = pages.filter(([path, , , role]) => !unlisted.includes(path) && (!role || may(role, true)));
  const linked = listed.length > 1 && listed.includes(current) && !rest.join("");
  const place = el("div", {}, el(linked ? "h1.unseen" : "h1", {}, title)); // The current link already shows the title.
  fill(main, linked && el("nav.pages", { "aria-label": tab }, listed.map((p) => el("a", { href: "#/" + p[0], "aria-current": p === current && "page" }, p[1]))), place);
  try {
    await page(place, rest.map(decodeURIComponent).join("/"), new URLSearchParams(parameters), left.signal);
  } catch (e) {
    if (!left.signal.aborted) place.append(problem(e));
  }
}

/** showCritical shows the number of critical alarms in the top bar, because the cluster can be healthy while devices get no address. */
function showCritical(alarms) {
  const n = criticalOf(alarms);
  header.classList.toggle("alarmed", n > 0);
  const link = Object.assign(header.querySelector("#critical"), { hidden: !n, title: many(n, "critical alarm"), ariaLabel: many(n, "critical alarm") });
  fill(link, `◆ ${n}`, el("span", {}, " critical"));
}

/** listen subscribes to the cluster status, and passes it on to the pages as the event "cluster". */
function listen() {
  events?.close();
  const source = events = new EventSource("/live");
  const margin = document.querySelector("#margin");
  let received = 0;
  const lost = () => {
    margin.className = "bad";
    margin.textContent = "this node is not responding";
    showNotice();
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
    const [brief] = status.quorum_margin.split(/[:;,]| \(/);
    if (margin.textContent !== brief) margin.textContent = brief;
    showNotice(...noticeOf(status));
    dispatchEvent(new CustomEvent("cluster", { detail: status }));
    if (received++ % alarmsEvery !== 0) return;
    get("/v1/alarms").then(({ alarms }) => showCritical(alarms)).catch(() => {}); // The status shows that the node is not responding.
    get("/v1/whoami").then((now) => Object.assign(me, now), () => {}); // The next page offers the forms of the account's current rights.
  };
  source.onerror = () => {
    lost();
    if (source.readyState === EventSource.CLOSED) get("/v1/whoami").catch((e) => e.status === 503 && showNotice(e.message)); // The login may have expired.
  };
}

function login() {
  events?.close();
  clearTimeout(watch);
  leave();
  header.hidden = true;
  showNotice();
  document.title = "Log in · Port67";
  const place = el("div", {});
  const form = el("form.login", {}, el("h1", {}, "Port67"),
    el("label", {}, "Name", el("input", { name: "name", autocomplete: "username", required: true })),
    el("label", {}, "Password",
      el("input", { name: "password", type: "password", autocomplete: "current-password", required: true })),
    el("button.main", {}, "Log in"), place,
    el("p.faint", {}, "No account yet? On a node, as root: ", el("code", {}, "dhcpctl user add NAME --role editor")));
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    post("/session", Object.fromEntries(new FormData(form))).then(() => enter()).catch((e) => fill(place, problem(e)));
  });
  fill(main, form);
  form.elements.name.focus();
  get("/sign-in/provider").then(({ name, url }) => url && place.before(el("a", { href: url }, `Sign in with ${name}`)), () => {});
}

/** enter shows the console to a user who is authenticated by a login or a certificate. */
async function enter() {
  Object.assign(me, await get("/v1/whoami"));
  fill(header.querySelector("nav"), tabs.map(([title, [[path]]]) => el("a", { href: "#/" + path }, title)));
  const actions = { login: [["Change password", () => ownPassword(login)], ["Log out", logOut]], view: [["Log out", logOut]] }[me.auth_method];
  fill(document.querySelector("#who"), actions
    ? menu(`the account ${me.name}`, () => actions, [el("i", { "data-initial": [...me.name][0] }), person(me.name)])
    : el("span.faint", {}, person(me.name)));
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

findField(document.querySelector("#find"), show);
document.querySelector(".skip").addEventListener("click", (event) => {
  event.preventDefault(); // The URL fragment selects the page, so it must not change.
  main.focus();
});
addEventListener("hashchange", () => {
  if (location.hash.startsWith("#/link/")) return location.reload(); // A link was pasted into an open console.
  show();
  main.focus({ preventScroll: true });
});
addEventListener("alarms", ({ detail }) => showCritical(detail));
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
