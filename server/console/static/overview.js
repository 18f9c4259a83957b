// The overview page: the devices and the subnets first, then the alarms, the cluster and the graphs.
import { alarmList, criticalOf } from "./alarms.js";
import { all, get } from "./api.js";
import { devPanel } from "./dev.js";
import { states } from "./devices.js";
import { count, el, fill, many, quorumClass } from "./dom.js";
import { activityGraphs } from "./graphs.js";
import { devicesOf } from "./links.js";
import { keepStatus, nodeTable } from "./nodes.js";
import { keep } from "./refresh.js";
import { allSubnets } from "./search.js";
import { briefTable } from "./subnets.js";
import { when } from "./times.js";
import { showCritical } from "./topbar.js";
import { topology } from "./topology.js";

/** @typedef {import("./api.js").Message} Message */
/** @typedef {import("./alarms.js").Alarm} Alarm */

const most = 8; // number of subnets per page

/** @type {import("./links.js").Page} */
export function overview(place, _, __, left) {
  const [dev, alarms, graphs] = [el("div", {}), el("div", {}), el("section", {})];
  const [picture, nodes] = [el("div", {}), nodeTable()];
  const subnets = briefTable(most);
  subnets.hidden = true;
  const top = headline(left);
  const map = clusterPicture(picture, left);
  place.append(dev, top.element,
    el("div.glance", {},
      el("section", {}, el("h2", {}, "Subnets, fullest first"), subnets),
      el("section", {},
        el("div.heading", {}, el("h2", {}, "Alarms"), el("a", { href: "#/history" }, "Past alarms")),
        alarms,
        el("h2", {}, "Nodes and relay agents"),
        picture)),
    graphs,
    el("h2", {}, "Nodes"),
    nodes);

  let members = 0;
  keepStatus(nodes, left, (status) => {
    members = status.nodes.length;
    top.show({ status });
    map.show({ status });
    nodes.show(status);
  });
  alarmList(alarms, left, (list) => {
    showCritical(list); // The top bar must agree with this list.
    top.show({ alarms: list });
    return list;
  });
  keep(subnets, left, allSubnets,
    (list) => {
      subnets.update(list.toSorted((a, b) => fullness(b) - fullness(a)));
      subnets.hidden = false;
      top.show({ subnets: list.length });
      map.show({ names: new Map(list.map((s) => [s.prefix, s.name])) });
    },
    { every: 5000 });
  devPanel(dev, left);
  activityGraphs(graphs, () => members, left);
}

/** @param {Message} subnet */
const fullness = ({ usage: { used, size } }) => (Number(size) ? used / size : -1);

/**
 * headline creates the verdict and the tiles. The style sheet greys the verdict while any of its sources is
 * old. The devices are counted again as soon as the alarms change.
 * @param {AbortSignal} left
 */
function headline(left) {
  const verdict = el("p.survival", { role: "status" });
  const tiles = el("div.tiles", {});
  /** @type {{status?: Message, totals?: Message, alarms?: Alarm[], subnets?: number}} */
  const known = {};
  const keysOf = (/** @type {Alarm[]} */ list) =>
    list
      .map((a) => a.kind + a.subject)
      .sort()
      .join();
  const load = async (/** @type {AbortSignal} */ signal) =>
    (await get("/v1/devices:list", { page_size: 1 }, signal)).totals;
  const recount = keep(tiles, left, load, (totals) => show({ totals }), { every: 2000 });

  /** @param {typeof known} news */
  function show(news) {
    if (news.alarms && known.alarms && keysOf(news.alarms) !== keysOf(known.alarms)) recount();
    Object.assign(known, news);
    const { status, totals, alarms, subnets } = known;
    const row = el("div", {},
      totals && tilesOf(totals),
      subnets != null && tile(subnets, "Subnets", "network", "#/subnets"));
    if (row.textContent !== tiles.textContent) fill(tiles, [...row.childNodes]);
    if (!status) return;
    const critical = criticalOf(alarms ?? []);
    const [tone, words, ...rest] = verdictOf(status, totals, alarms);
    const next = el("p",
      { class: "survival is-" + tone, role: "status" },
      el("strong", {}, words),
      " ",
      rest,
      critical > 0 && el("b.bad", {}, ` ${many(critical, "critical alarm")}.`));
    verdict.className = next.className;
    if (!verdict.isEqualNode(next)) fill(verdict, [...next.childNodes]);
  }
  return { element: el("div", {}, verdict, tiles), show };
}

/** @type {(n: number, title: string, icon: string, href: string, bad?: boolean) => HTMLElement} */
const tile = (n, title, icon, href, bad) =>
  el("a", { href, class: bad && "bad" }, el("b", {}, count(n)), el("span", { class: "icon " + icon }, title));

/** @param {Message} totals */
const tilesOf = (totals) =>
  Object.entries(states).map(([state, [title, icon]]) =>
    tile(totals[state], title, icon, devicesOf({ state }), state === "without_address" && totals[state] > 0));

/**
 * clusterPicture fills place with the picture of the nodes and relay agents.
 * @param {HTMLElement} place
 * @param {AbortSignal} left
 */
function clusterPicture(place, left) {
  const picture = el("div.picture", {});
  const arbiter = el("div.arbiter", {});
  /** @type {{status?: any, relays: any[], names: Map<string, string>}} */
  const known = { relays: [], names: new Map() };
  /** @param {Partial<typeof known>} news */
  function show(news) {
    const { status, relays, names } = Object.assign(known, news);
    if (!status) return;
    const width = picture.clientWidth - 2 * parseFloat(getComputedStyle(picture).paddingLeft);
    const next = topology(status, relays, names, width);
    // An unchanged picture keeps its elements, so that an update does not interrupt a click.
    if (!next.isEqualNode(picture.firstChild)) fill(picture, next);
    const said = el("div", {}, linesOfArbiter(status));
    if (said.textContent !== arbiter.textContent) fill(arbiter, [...said.childNodes]);
  }
  place.append(picture, arbiter);
  addEventListener("resize", () => show({}), { signal: left });
  keep(place, left,
    (signal) => all("/v1/relays", "relays", {}, signal),
    (relays) => show({ relays }));
  return { show };
}

/**
 * linesOfArbiter says whether two nodes survive the loss of either, and who last took over automatically.
 * @param {Message} status
 */
function linesOfArbiter({ arbiter: a }) {
  if (!a) return [];
  const [day, time] = when(a.take_over_time).split(" ");
  const date = when(new Date()).startsWith(day) ? "" : `on ${day} `;
  const state = a.winner ? `${a.text}.` : `The cluster ${a.ready ? "" : "is "}${a.text}.`;
  return [
    a.text && el("p", { class: a.ready ? "good" : "warn" }, state),
    a.take_over_node && el("p", {}, `${a.take_over_node} took over automatically ${date}at ${time}.`),
  ];
}

/**
 * verdictOf returns the tone, the headline and the facts after it. The headline is about the devices, unless
 * the cluster cannot serve them.
 * @param {Message} status
 * @param {Message} [totals]
 * @param {Alarm[]} [alarms]
 * @returns {[string, ...unknown[]]}
 */
function verdictOf(status, totals, alarms) {
  const { has_quorum: quorum, quorum_margin: margin, revision, node_name: self } = status;
  /** @type {Message[]} */
  const nodes = status.nodes;
  const running = `${nodes.filter((n) => n.alive).length} of ${many(nodes.length, "node")} running.`;
  if (!quorum) return ["bad", `As ${self} sees it: ${margin}.`, running];
  if (!Number(revision)) {
    return [
      "bad",
      "The cluster has no configuration, and serves no client.",
      "Create the first under Settings.",
    ];
  }
  const steady = status.quorum_steady ?? margin; // A screen reader repeats each change.
  const tone = quorumClass(status) === "good" ? null : "warn";
  const cluster = el("span", { class: tone }, `The cluster ${steady}. ${running}`);
  if (!totals || !alarms) return ["plain", "Counting the devices…", cluster];
  const waiting = Number(totals.without_address);
  const critical = criticalOf(alarms) > 0;
  if (waiting) {
    const words = `${many(waiting, "device")} ${waiting === 1 ? "gets" : "get"} no address.`;
    return [
      critical ? "bad" : "warn",
      el("a", { href: devicesOf({ state: "without_address" }) }, words),
      cluster,
    ];
  }
  if (critical) return ["bad", "Some devices are not served correctly.", cluster];
  if (alarms.some((a) => a.kind === "reservation_booked" && !a.mute)) {
    return ["warn", "Some devices do not get their reserved addresses.", cluster];
  }
  if (!Number(totals.with_address)) return ["plain", "No device has an address yet.", cluster];
  return ["good", "Every device that asks gets an address.", cluster];
}
