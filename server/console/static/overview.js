// The overview page: what the cluster survives, its picture, the alarms, the graphs, and the usage of the subnets.
import { alarmList, criticalOf } from "./alarms.js";
import { all, get } from "./api.js";
import { devPanel } from "./dev.js";
import { el, fill, many, quorumClass, when } from "./dom.js";
import { activityGraphs } from "./graphs.js";
import { nodeTable } from "./nodes.js";
import { allSubnets } from "./search.js";
import { subnetTable, totalsOf } from "./subnets.js";
import { topology } from "./topology.js";

const subnetsEvery = 10_000; // ms
const relaysEvery = 5000; // ms
const silence = 4000; // ms; a node sends its status every second
const most = 10; // number of subnets per page

export async function overview(place, _, __, left) {
  const [dev, alarms, graphs] = [el("div", {}), el("div", {}), el("section", {})];
  const verdict = el("p.survival", { role: "status" });
  const picture = el("div.picture", {});
  const nodes = nodeTable();
  const subnets = Object.assign(subnetTable([], undefined, { size: most, summary: totalsOf, noun: "subnet" }), { hidden: true });
  place.append(dev, verdict, el("div.glance", {}, el("section", {}, el("h2", {}, "Alarms"), alarms, el("p", {}, el("a", { href: "#/history" }, "Past alarms"))), el("section", {}, el("h2", {}, "Nodes and relay agents"), picture)), graphs,
    el("h2", {}, "Nodes"), nodes, el("h2", {}, "Subnets, fullest first"), subnets);

  let status = await get("/v1/cluster");
  let [relays, names, critical, timer] = [[], new Map(), 0];
  const say = (tone, headline, ...rest) => {
    const next = el("p", { class: "survival is-" + tone, role: "status" }, el("strong", {}, headline), " ", rest);
    verdict.className = next.className;
    if (!verdict.isEqualNode(next)) fill(verdict, [...next.childNodes]);
    for (const e of [picture, nodes]) e.classList.toggle("stale", tone === "unknown");
  };
  const draw = () => { // An unchanged picture keeps its elements, so that an update does not interrupt a click.
    const next = topology(status, relays, names, picture.clientWidth - 2 * parseFloat(getComputedStyle(picture).paddingLeft));
    if (!next.isEqualNode(picture.firstChild)) fill(picture, next);
  };
  const update = (now) => {
    status = now;
    const tone = Number(status.revision) ? quorumClass(status) : "bad";
    say(critical && tone === "good" ? "plain" : tone, ...verdictOf(status),
      critical > 0 && el("b.bad", {}, ` ${many(critical, "critical alarm")}: some devices are not served.`));
    draw();
    nodes.show(status);
    const at = new Date();
    clearTimeout(timer);
    timer = setTimeout(() => say("unknown", `${status.node_name} is not responding.`,
      `This page shows the state of ${when(at, true)}. Open the console of another node: `,
      status.nodes.filter((n) => !n.self).map((n) => [n.admin_address ? el("a", { href: `https://${n.admin_address}/` }, n.name) : n.name, " "])), silence);
  };
  const repeat = (every, look) => {
    const again = setInterval(() => look().catch(() => {}), every);
    left.addEventListener("abort", () => clearInterval(again));
    return look();
  };
  if (left.aborted) return;
  update(status);
  addEventListener("cluster", ({ detail }) => update(detail), { signal: left });
  addEventListener("resize", draw, { signal: left });
  alarmList(alarms, left, (list) => {
    critical = criticalOf(list);
    return list;
  });
  await Promise.all([devPanel(dev, left), activityGraphs(graphs, () => status.nodes.length, left),
    repeat(relaysEvery, async () => {
      relays = await all("/v1/relays", "relays");
      draw();
    }),
    repeat(subnetsEvery, async () => {
      const list = await allSubnets();
      names = new Map(list.map((s) => [s.prefix, s.name]));
      subnets.update(list.toSorted((a, b) => fullness(b) - fullness(a)));
      subnets.hidden = false;
      draw();
    })]);
}

const fullness = ({ usage: { used, size } }) => (Number(size) ? used / size : -1);

/** verdictOf returns the sentence that says what the cluster survives, and the facts after it. */
function verdictOf({ has_quorum: quorum, quorum_margin: margin, nodes, revision, node_name: self }) {
  const running = `${nodes.filter((n) => n.alive).length} of ${many(nodes.length, "node")} running`;
  if (!quorum) return [`As ${self} sees it: ${margin}.`, running + "."];
  if (!Number(revision)) return ["The cluster has no configuration, and serves no client.", "Create the first under Settings."];
  return [`The cluster ${margin}.`, running + "."];
}
