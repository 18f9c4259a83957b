// The overview page: the devices and the subnets first, then the alarms, the cluster and the graphs.
import { alarmList, criticalOf } from "./alarms.js";
import { all, get } from "./api.js";
import { devPanel } from "./dev.js";
import { states } from "./devices.js";
import { count, el, fill, many, quorumClass, repeat, when } from "./dom.js";
import { activityGraphs } from "./graphs.js";
import { devicesOf } from "./links.js";
import { nodeTable } from "./nodes.js";
import { allSubnets } from "./search.js";
import { briefTable, subnetsEvery } from "./subnets.js";
import { topology } from "./topology.js";

const devicesEvery = 2000; // ms, at least
const relaysEvery = 5000; // ms
const silence = 4000; // ms; a node sends its status every second
const most = 8; // number of subnets per page

export async function overview(place, _, __, left) {
  const [dev, alarms, graphs] = [el("div", {}), el("div", {}), el("section", {})];
  const verdict = el("p.survival", { role: "status" });
  const picture = el("div.picture", {});
  const arbiter = el("div.arbiter", {});
  const nodes = nodeTable();
  const subnets = Object.assign(briefTable(most), { hidden: true });
  const tiles = el("div.tiles", {});
  place.append(dev, verdict, tiles, el("div.glance", {}, el("section", {}, el("h2", {}, "Subnets, fullest first"), subnets),
    el("section", {}, el("div.heading", {}, el("h2", {}, "Alarms"), el("a", { href: "#/history" }, "Past alarms")), alarms, el("h2", {}, "Nodes and relay agents"), picture, arbiter)),
  graphs, el("h2", {}, "Nodes"), nodes);

  let status = await get("/v1/cluster");
  let [relays, names, critical, timer, totals, misplaced] = [[], new Map(), 0];
  const drawTiles = () => {
    const tile = (n, title, icon, href, tone) => el("a", { href, class: tone }, el("b", {}, count(n)), el("span", { class: "icon " + icon }, title));
    const next = el("div", {}, totals && Object.entries(states).map(([state, [title, icon]]) => tile(totals[state], title, icon, devicesOf({ state }),
      state === "without_address" && Number(totals[state]) > 0 && "bad")), tile(names.size, "Subnets", "network", "#/subnets"));
    if (next.textContent !== tiles.textContent) fill(tiles, [...next.childNodes]);
  };
  const countDevices = async () => { // Counting a million devices takes a while, so it then happens less often.
    const begun = Date.now();
    ({ totals } = await get("/v1/devices:list", { page_size: 1 }).catch(() => ({ totals })));
    if (left.aborted) return;
    drawTiles();
    setTimeout(() => left.aborted || countDevices(), Math.max(devicesEvery, 30 * (Date.now() - begun)));
  };
  const say = (tone, headline, ...rest) => {
    const next = el("p", { class: "survival is-" + tone, role: "status" }, el("strong", {}, headline), " ", rest);
    verdict.className = next.className;
    if (!verdict.isEqualNode(next)) fill(verdict, [...next.childNodes]);
    for (const e of [picture, arbiter, nodes]) e.classList.toggle("stale", tone === "unknown");
  };
  const draw = () => { // An unchanged picture keeps its elements, so that an update does not interrupt a click.
    const next = topology(status, relays, names, picture.clientWidth - 2 * parseFloat(getComputedStyle(picture).paddingLeft));
    if (!next.isEqualNode(picture.firstChild)) fill(picture, next);
  };
  const update = (now) => {
    status = now;
    say(...verdictOf(status, totals, critical, misplaced), critical > 0 && el("b.bad", {}, ` ${many(critical, "critical alarm")}.`));
    draw();
    const said = el("div", {}, linesOfArbiter(status));
    if (said.textContent !== arbiter.textContent) fill(arbiter, [...said.childNodes]);
    nodes.show(status);
    const at = new Date();
    clearTimeout(timer);
    timer = setTimeout(() => say("unknown", `${status.node_name} is not responding.`,
      `This page shows the state of ${when(at, true)}. Open the console of another node: `,
      status.nodes.filter((n) => !n.self).map((n) => [n.admin_address ? el("a", { href: `https://${n.admin_address}/` }, n.name) : n.name, " "])), silence);
  };
  if (left.aborted) return;
  update(status);
  const counted = countDevices().then(() => left.aborted || update(status));
  addEventListener("cluster", ({ detail }) => update(detail), { signal: left });
  addEventListener("resize", draw, { signal: left });
  alarmList(alarms, left, (list) => {
    critical = criticalOf(list);
    misplaced = list.some((a) => a.kind === "reservation_booked" && !a.mute);
    return list;
  });
  await Promise.all([counted, devPanel(dev, left), activityGraphs(graphs, () => status.nodes.length, left),
    repeat(relaysEvery, left, async () => {
      relays = await all("/v1/relays", "relays");
      draw();
    }),
    repeat(subnetsEvery, left, async () => {
      const list = await allSubnets();
      names = new Map(list.map((s) => [s.prefix, s.name]));
      subnets.update(list.toSorted((a, b) => fullness(b) - fullness(a)));
      subnets.hidden = false;
      drawTiles();
      draw();
    })]);
}

const fullness = ({ usage: { used, size } }) => (Number(size) ? used / size : -1);

/** linesOfArbiter says whether two nodes survive the loss of either, and who last took over automatically. */
function linesOfArbiter({ arbiter: a }) {
  if (!a) return [];
  const [day, time] = when(a.take_over_time).split(" ");
  const date = when(new Date()).startsWith(day) ? "" : `on ${day} `;
  return [
    a.text && el("p", { class: a.ready ? "good" : "warn" }, a.winner ? `${a.text}.` : `The cluster ${a.ready ? "" : "is "}${a.text}.`),
    a.take_over_node && el("p", {}, `${a.take_over_node} took over automatically ${date}at ${time}.`),
  ];
}

/** verdictOf returns the tone, the headline and the facts after it. The headline is about the devices, unless the cluster cannot serve them. */
function verdictOf(status, totals, critical, misplaced) {
  const { has_quorum: quorum, quorum_margin: margin, nodes, revision, node_name: self } = status;
  const running = `${nodes.filter((n) => n.alive).length} of ${many(nodes.length, "node")} running.`;
  if (!quorum) return ["bad", `As ${self} sees it: ${margin}.`, running];
  if (!Number(revision)) return ["bad", "The cluster has no configuration, and serves no client.", "Create the first under Settings."];
  const steady = margin.replace(/ \(arbiter checked [^)]*\)/, ""); // A screen reader repeats the verdict after each change.
  const cluster = el("span", { class: quorumClass(status) === "good" ? null : "warn" }, `The cluster ${steady}. ${running}`);
  const [waiting, served] = [Number(totals?.without_address), Number(totals?.with_address)];
  if (waiting) return [critical ? "bad" : "warn", el("a", { href: devicesOf({ state: "without_address" }) }, `${many(waiting, "device")} ${waiting === 1 ? "gets" : "get"} no address.`), cluster];
  if (!totals) return ["plain", "Counting the devices…", cluster];
  if (critical) return ["bad", "Some devices are not served correctly.", cluster];
  if (misplaced) return ["warn", "Some devices do not get their reserved addresses.", cluster];
  return [served ? "good" : "plain", served ? "Every device that asks gets an address." : "No device has an address yet.", cluster];
}
