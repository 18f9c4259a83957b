// The application frame: routing between the pages, and between the console and its login page.
import { accounts, ownPassword } from "./accounts.js";
import { get, hasStatus, may, me } from "./api.js";
import { audit } from "./audit.js";
import { configuration, forget, hasDraft } from "./configuration.js";
import { device } from "./device.js";
import { blockedDevices } from "./deviceblock.js";
import { devices } from "./devices.js";
import { ask, cancelDialog, hasInput, resumeDialogs, suspendDialogs } from "./dialog.js";
import { doctor } from "./doctor.js";
import { el, fill, person, renewTimes, word } from "./dom.js";
import { events } from "./events.js";
import { explain } from "./explain.js";
import { findField } from "./find.js";
import { alarmHistory } from "./history.js";
import { lease, leases } from "./leases.js";
import { routeOf } from "./links.js";
import { endLogin, followLink, loginPage } from "./login.js";
import { helpOn } from "./manual.js";
import { map } from "./map.js";
import { menu } from "./menu.js";
import { names } from "./names.js";
import { nodes } from "./nodes.js";
import { showDoubts, showNotice } from "./notice.js";
import { overview } from "./overview.js";
import { holdAll, keep, renewAll } from "./refresh.js";
import { reservations } from "./reservations.js";
import { clearResults, clearSecrets, perform, report, reportError } from "./results.js";
import { subnets } from "./subnets.js";
import { keepTopBar } from "./topbar.js";

/** @typedef {import("./links.js").Page} Page */

/** @type {Page} */
const leasePages = (place, rest, ...more) => (rest ? lease : leases)(place, rest, ...more);

/**
 * Each tab has a title and its pages. Each page has a path, a title, a function and, optionally, a role.
 * @type {[string, [string, string, Page, string?][]][]}
 */
const tabs = [
  [
    "Overview",
    [
      ["", "Status", overview],
      ["doctor", "Doctor", doctor],
    ],
  ],
  [
    "Devices",
    [
      ["devices", "All devices", devices],
      ["leases", "Leases", leasePages],
      ["reservations", "Reservations", reservations],
      ["blocked", "Blocked", blockedDevices],
      ["names", "Names", names],
      ["explain", "Explain", explain],
      ["device", "Device", device],
    ],
  ],
  [
    "Subnets",
    [
      ["subnets", "Subnets", subnets],
      ["map", "Address map", map],
    ],
  ],
  [
    "Activity",
    [
      ["events", "Events", events],
      ["history", "Past alarms", alarmHistory],
      ["audit", "Audit", audit],
    ],
  ],
  [
    "Settings",
    [
      ["configuration", "Configuration", configuration],
      ["nodes", "Nodes", nodes],
      ["accounts", "Accounts", accounts, "ROLE_ADMINISTRATOR"],
    ],
  ],
];
const unlisted = ["device", "map"]; // pages without a link in the navigation

const part = (/** @type {string} */ name) => /** @type {HTMLElement} */ (document.querySelector(name));
const header = part("header");
const content = part("#page");
let page = new AbortController();
let session = new AbortController();

/** nextPage aborts the requests of the current page, and returns the signal of the next page. */
function nextPage() {
  page.abort();
  page = new AbortController();
  return page.signal;
}

/** show shows the page that the URL names. The name of a tab selects its first page. */
function show() {
  const left = nextPage();
  const { name, rest, parameters } = routeOf(location.hash);
  const named = (/** @type {[string, ...unknown[]]} */ [path]) => path === name;
  const [tab, pages] =
    tabs.find(([title, all]) => title.toLowerCase() === name || all.some(named)) ?? tabs[0];
  const current = pages.find(named) ?? pages[0];
  const [path, title, fillPage] = current;
  document.title = `${path ? title : tab} · Port67`;
  /** @type {HTMLInputElement} */ (part("[name=device]")).value = name === "device" ? rest : "";
  for (const a of header.querySelectorAll("nav a")) a.ariaCurrent = a.textContent === tab ? "page" : null;
  part("#help").setAttribute("href", helpOn(path));
  const listed = pages.filter(([path, , , role]) => !unlisted.includes(path) && (!role || may(role, true)));
  const linked = listed.length > 1 && listed.includes(current) && !rest;
  const links = listed.map((p) =>
    el("a", { href: "#/" + p[0], "aria-current": p === current && "page" }, p[1]));
  // The current link shows the title.
  const place = el("div", {}, el(linked ? "h1.unseen" : "h1", {}, title));
  fill(content, linked && el("nav.pages", { "aria-label": tab }, links), place);
  fillPage(place, rest, parameters, left);
}

const hasUnsaved = () => hasInput() || hasDraft();

function showLogin() {
  session.abort();
  suspendDialogs();
  clearSecrets();
  header.hidden = true;
  showNotice();
  document.title = "Log in · Port67";
  loginPage(content, nextPage(), hasUnsaved(), () => {
    clearResults();
    identify();
  });
}

/** identify asks who the user is, until the node answers. It then shows the console or the login page. */
function identify(cookieDeleted = false) {
  const proceed = (/** @type {import("./api.js").Message} */ user) => {
    if (user.name) return enter(user);
    if (cookieDeleted) return showLogin();
    nextPage();
    // An expired cookie takes precedence over the browser's client certificate.
    endLogin().then(() => identify(true), showLogin);
  };
  const leave = el("button", { onclick: askToLogOut }, "Log out");
  // A node that has restarted without a quorum cannot check the login, but it can delete the cookie.
  const failed = (/** @type {Error} */ error) => {
    if (hasStatus(error, 503) && !leave.isConnected) fill(content, leave);
  };
  keep(content, nextPage(), (signal) => get("/session", {}, signal), proceed, { every: 1000, failed });
}

/** @param {import("./api.js").Message} user */
function enter(user) {
  const sameUser = user.name === me.name;
  if (!sameUser) forget();
  Object.assign(me, { expire_time: null }, user);
  fill(
    part("header nav"),
    tabs.map(([title, [[path]]]) => el("a", { href: "#/" + path }, title)));
  /** @type {import("./menu.js").Item[]} */
  const items = [["Log out", askToLogOut]];
  if (me.auth_method === "login") items.unshift(["Change password", ownPassword]);
  const face = [el("i", { "data-initial": [...me.name][0] }), person(me.name)];
  fill(
    part("#who"),
    ["login", "view"].includes(me.auth_method)
      ? menu(`the account ${me.name}`, () => items, face)
      : el("span.faint", {}, person(me.name)));
  header.hidden = false;
  session.abort();
  session = new AbortController();
  keepTopBar(session.signal, { expired: showLogin, loginChanged, rightsChanged });
  show();
  resumeDialogs(sameUser);
}

/** @param {import("./api.js").Message} user */
function loginChanged(user) {
  clearResults();
  enter(user);
  report(`The login of this browser has changed. You are now logged in as ${me.name}.`);
}

function rightsChanged() {
  show();
  const scope = me.subnets.length ? `, restricted to ${me.subnets.join(", ")}` : "";
  report(`Your rights have changed. You now have the role ${word(me.role, "ROLE_")}${scope}.`);
}

/**
 * logOut holds the requests of the page, because the node would refuse those that arrive after the logout.
 * @type {() => Promise<import("./results.js").Result>}
 */
const logOut = () =>
  holdAll(async () => {
    const warning = await endLogin();
    forget();
    showLogin();
    return warning ? { words: warning, kind: "problem" } : { words: "You are logged out." };
  });

function askToLogOut() {
  if (!hasDraft()) return perform("Logging out…", logOut);
  const warning = el("p.warn", {}, "Your changes to the configuration are not applied, and will be lost.");
  return ask("Log out?", warning, "Log out", logOut, true);
}

findField(/** @type {HTMLFormElement} */ (part("#find")), show);
part(".skip").addEventListener("click", (event) => {
  event.preventDefault(); // The URL fragment selects the page, so it must not change.
  part("main").focus();
});
part("#zone").textContent = `Times are in the zone ${Intl.DateTimeFormat().resolvedOptions().timeZone}.`;
addEventListener("hashchange", () => {
  // A link was pasted into an open console.
  if (location.hash.startsWith("#/link/")) return location.reload();
  if (header.hidden) return;
  clearResults();
  cancelDialog();
  show();
  part("main").focus({ preventScroll: true });
});
addEventListener("beforeunload", (event) => {
  if (hasUnsaved()) event.preventDefault();
});
document.addEventListener("visibilitychange", () => document.hidden || renewAll());
setInterval(showDoubts, 250);
setInterval(renewTimes, 10_000);
followLink().then(
  () => identify(),
  (error) => {
    showLogin();
    reportError(error);
  },
);
