// The list of active alarms, with the most urgent first.
import { cluster, get, may } from "./api.js";
import { capitalised, newSubnet } from "./doctor.js";
import { el, fill, many, span, word, write } from "./dom.js";
import { deviceOf, devicesOf, pageOfSubnet } from "./links.js";
import { askToMute, askToUnmute, idleMutes } from "./mutes.js";
import { keep } from "./refresh.js";
import { when } from "./times.js";

/**
 * @typedef {object} Alarm
 * @property {string} kind
 * @property {string} subject
 * @property {string} title
 * @property {string} severity
 * @property {string} text
 * @property {string} [remedy]
 * @property {string} [age]
 * @property {string} [start_time]
 * @property {boolean} [may_be_older]
 * @property {number} [device_count]
 * @property {string} [node]
 * @property {string} [subnet]
 * @property {string} [address]
 * @property {string} [zone]
 * @property {string} [client]
 * @property {string} [link_address]
 * @property {string} [suggested_prefix]
 * @property {string} [page]
 * @property {string} [cause]
 * @property {import("./mutes.js").Mute | null} [mute]
 */

/**
 * @typedef {{recovery?: string, take_over_obstacle?: string, can_take_over?: boolean,
 *   arbiter?: {remedy?: string}}} Status
 */

const shownMax = 5; // rows before the fold
const every = 700; // ms between an answer and the next request

/** @type {Record<string, string>} */
const symbols = { critical: "◆", warning: "▲", notice: "●", muted: "○" };

/**
 * alarmList fills place with the active alarms, and keeps them current until left is aborted.
 * @param {HTMLElement} place
 * @param {AbortSignal} left
 * @param {(alarms: Alarm[]) => Alarm[]} [choose] receives each list, and returns the alarms to show
 * @param {boolean} [onlyAlarms] omits the mutes whose alarms are not active
 */
export function alarmList(place, left, choose = (all) => all, onlyAlarms = false) {
  const state = el("p.alarm-state.faint", { role: "status" }, "Asking for alarms…");
  const list = el("ul.alarm-list", { "aria-label": "Alarms" });
  const news = el("p.unseen", { role: "status" }); // Screen readers get only new alarms, and never an age.
  const more = el("button.plain.alarm-more", {
    type: "button",
    hidden: true,
    onclick: () => {
      unfolded = !unfolded;
      draw();
    },
  });
  const mutes = el("div", {});
  fill(place, state, list, more, mutes, news);

  /** @type {Map<string, ReturnType<typeof alarmRow>>} */
  const rows = new Map();
  /** @type {Alarm[]} */
  let alarms = [];
  let unfolded = false;

  function draw() {
    const all = alarms;
    const focused = document.activeElement;
    const hadFocus = place.contains(focused);
    for (const [key, row] of rows) {
      if (all.some((a) => keyOf(a) === key)) continue;
      row.item.remove();
      rows.delete(key);
    }
    const added = all.filter((a) => !rows.has(keyOf(a)));
    if (added.length)
      news.textContent = added
        .slice(0, shownMax)
        .map((a) => `${severityOf(a)}: ${a.title}.`)
        .join(" ");
    all.forEach((a, at) => {
      const row = rows.get(keyOf(a)) ?? alarmRow();
      rows.set(keyOf(a), row);
      row.show(a, cluster.status ?? {});
      row.item.hidden = at >= shownMax && !unfolded && !row.item.contains(focused);
      if (list.children[at] !== row.item) list.insertBefore(row.item, list.children[at] ?? null);
    });
    list.hidden = all.length === 0;
    more.hidden = all.length <= shownMax;
    more.setAttribute("aria-expanded", String(unfolded));
    write(more, unfolded ? "Show fewer alarms" : `Show ${many(all.length - shownMax, "more alarm")}`);
    state.className = "alarm-state good";
    write(state, all.length ? "" : "✓ No alarms");
    if (hadFocus && document.activeElement !== focused) restoreFocus(place, focused);
  }

  keep(place, left,
    (signal) => get("/v1/alarms", {}, signal),
    (answer) => {
      const idle = el("div", {}, !onlyAlarms && idleMutes(answer.mutes, answer.alarms));
      if (idle.textContent !== mutes.textContent) fill(mutes, [...idle.childNodes]);
      alarms = choose(answer.alarms);
      draw();
    },
    { every });
}

/**
 * criticalOf returns the number of alarms that leave devices without an address, or with a wrong one.
 * @param {Alarm[]} alarms
 */
export const criticalOf = (alarms) => alarms.filter((a) => severityOf(a) === "critical").length;

/**
 * restoreFocus returns the focus to an element that was moved. If the element is gone, the focus stays in the
 * list.
 * @param {HTMLElement} place
 * @param {Element | null} was
 */
function restoreFocus(place, was) {
  place.tabIndex = -1;
  (was instanceof HTMLElement && was.isConnected && !was.hidden ? was : place).focus({ preventScroll: true });
}

const keyOf = (/** @type {Alarm} */ a) => `${a.kind} ${a.subject}`;
export const severityOf = (/** @type {Alarm} */ a) =>
  a.mute ? "muted" : word(a.severity, "ALARM_SEVERITY_");

/**
 * alarmRow creates the row of one alarm. Its elements stay the same, so that an update keeps the focus and
 * the fold.
 */
function alarmRow() {
  const [symbol, severity, title] = [
    el("span", { "aria-hidden": "true" }),
    el("span", {}),
    el("span.alarm-title", {}),
  ];
  const [devices, age] = [el("span.alarm-devices", {}), el("time.alarm-age", {})];
  const [body, client, button] = [el("div", {}), el("a.mono", {}), el("a.alarm-button", {})];
  const last = el("p", {}, "Last device: ", client);
  const [page, muting] = [
    el("a", { target: "_blank" }, "Manual"),
    el("button", { type: "button", hidden: !may("ROLE_OPERATOR", true) }),
  ];
  const start = el("span.unseen", {});
  const summary = el("summary", {},
    el("span.alarm-severity", {}, symbol, " ", severity),
    " ",
    title,
    " ",
    devices,
    " ",
    age,
    start);
  const item = el("li", {},
    el("details", {}, summary, el("div.alarm-body", {}, body, last, el("p.row", {}, muting, page))),
    button);
  /**
   * @param {Alarm} a
   * @param {Status} status
   */
  function show(a, status) {
    const [label, link] = actionOf(a);
    // This page is the place of the remedy.
    if (link === location.hash && !button.hidden) item.firstElementChild?.setAttribute("open", "");
    button.hidden = link === location.hash;
    item.className = severityOf(a) + (a.cause ? " caused" : "");
    write(muting, a.mute ? "Unmute…" : "Mute…");
    muting.onclick = () => (a.mute ? askToUnmute(a.mute) : askToMute(a));
    page.setAttribute("href", "/manual/" + (a.page || "alarms.md"));
    write(symbol, symbols[severityOf(a)] ?? "");
    write(severity, capitalised(severityOf(a)));
    write(title, a.title);
    write(devices, a.device_count == null ? "" : many(a.device_count, "device"));
    write(age, a.age ? (a.may_be_older ? "> " : "") + span(a.age).split(" ", 2).join(" ") : "");
    // A screen reader announces each change of the focused element's name, so the name has the start instead
    // of the age.
    const since = a.start_time ? `since ${when(a.start_time)}${a.may_be_older ? " or earlier" : ""}` : "";
    write(start, since);
    age.setAttribute("aria-hidden", "true");
    age.title = since;
    write(button, label);
    button.setAttribute("href", link);
    button.setAttribute("aria-label", `${label}: ${a.title}`);
    last.hidden = !a.client;
    write(client, a.client ?? "");
    client.setAttribute("href", deviceOf(a.client ?? ""));
    const parts = detailsOf(a, status);
    if (el("div", {}, parts).textContent !== body.textContent) fill(body, parts);
  }
  return { item, show };
}

/**
 * actionOf returns the label and the link of the button that leads to the remedy.
 * @param {Alarm} a
 * @returns {[string, string]}
 */
function actionOf(a) {
  if (a.suggested_prefix && may("ROLE_EDITOR", true))
    return [
      "Add subnet…",
      newSubnet({ suggested_prefix: a.suggested_prefix, link_address: a.link_address ?? "" }),
    ];
  if (a.kind === "quorum_lost") return ["Show nodes", "#/nodes"];
  if (a.address) return ["Show device", deviceOf(a.address)];
  if (a.kind === "no_open_pool" && a.client) return ["Show device", deviceOf(a.client)];
  if (a.kind === "relay_refused") return ["Configuration", "#/configuration"];
  if (a.node) return ["Show node", "#/nodes/" + encodeURIComponent(a.node)];
  if (a.subnet) return ["Show subnet", pageOfSubnet(a.subnet)];
  if (a.zone) return ["Show names", "#/names?troubled=true"];
  return ["Open doctor", "#/doctor"];
}

/**
 * detailsOf returns the content that folds out of a row.
 * @param {Alarm} a
 * @param {Status} status
 */
function detailsOf(a, status) {
  const text =
    a.subject === "recovery" && status.recovery
      ? capitalised(status.recovery)
      : a.kind === "quorum_lost"
        ? capitalised(a.text)
        : `${a.subject}: ${a.text}`;
  return [
    el("p", {}, text),
    Number(a.device_count) > 0 &&
      el("p", {},
        el("a",
          { href: devicesOf({ state: "without_address", subnet: a.subnet }) },
          "List the devices without an address")),
    a.mute &&
      el("p", {}, el("b", {}, `Muted by ${a.mute.author} until ${when(a.mute.end_time)}: `), a.mute.reason),
    a.remedy &&
      el("p", {},
        el("b", {}, "What to do: "),
        a.kind === "quorum_lost" && status.arbiter?.remedy ? a.remedy : capitalised(a.remedy)),
    a.kind === "quorum_lost" && !status.arbiter?.remedy && withoutQuorum(status),
  ];
}

/**
 * withoutQuorum returns the instructions for a lost quorum.
 * @param {Status} status
 */
const withoutQuorum = ({ can_take_over: canTakeOver, take_over_obstacle: obstacle }) => [
  el("p", {},
    "Starting the nodes loses no data. Check the other machines first: if they still serve clients, only " +
      "this node is cut off."),
  canTakeOver &&
    el("p", {},
      "If you cannot start them, switch their machines off, and run ",
      el("code", {}, "dhcpctl cluster take-over"),
      " as root on this node."),
  obstacle && el("p", {}, `A take-over is not possible, because ${obstacle}.`),
];
