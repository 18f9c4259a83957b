// The overview page: the cluster status, the active alarms, and the usage of the subnets.
import { get, query } from "./api.js";
import { devPanel } from "./dev.js";
import { count, el, fill, quorumClass, svg } from "./dom.js";
import { nodeTable } from "./nodes.js";
import { allSubnets } from "./search.js";
import { subnetTable, totalsOf } from "./subnets.js";

const subnetsEvery = 10_000; // ms
const most = 10; // number of subnets per page
const rest = 5000; // ms before the alarm stream is reopened

export async function overview(place, _, __, left) {
  devPanel(place.appendChild(el("div", {})), left);
  const figures = el("dl.figures", {});
  const trouble = el("ul.alarms", { "aria-label": "Alarms", "aria-live": "polite" });
  const nodes = nodeTable();
  const subnets = Object.assign(subnetTable([], undefined, { size: most, summary: totalsOf, noun: "subnet" }), { hidden: true });
  place.append(figures, trouble, el("h2", {}, "Nodes"), nodes, el("h2", {}, "Subnets, fullest first"), subnets);

  const seen = []; // samples of the last minute: time, exchanges, answers, total answer time
  let alarms = new Map(); // alarm texts by subject
  let recovery = "";
  let back = []; // commands that rebuild the cluster after the quorum is lost
  const draw = () => fill(trouble, recovery && el("li", {}, recovery), back.length > 0 && el("li", {},
    "The quorum is lost. Start nodes until a majority is running; this loses no data. Check the other machines first: if they still serve clients, only this node " +
    "is cut off. Only if the majority is lost permanently, create a new cluster from one surviving node. If several have survived, stop the others, and use the " +
    "node whose last log entry has the highest term or, if the terms are equal, the highest index. To use this node, run these commands on it as root:", el("pre", {}, back.join("\n")), "Then join new nodes with empty data folders. None of the old nodes may run again."), [...alarms].map(([subject, text]) =>
    // The quorum alarm is shown above.
    subject !== "quorum" && el("li", {}, `${subject}: ${text} `, el("a", { href: "#/doctor", "aria-label": `What to do about ${subject}` }, "What to do"))));
  const update = (status) => {
    seen.push([performance.now(), Number(status.exchanges), Number(status.answers), parseFloat(status.answer_time ?? 0)]);
    if (seen.length > 61) seen.shift();
    fill(figures, figuresOf(status, seen));
    nodes.show(status);
    const way = status.rebuild_commands ?? [];
    if (recovery !== status.recovery || way.join() !== back.join()) {
      [recovery, back] = [status.recovery, way];
      draw();
    }
  };
  addEventListener("cluster", ({ detail: status }) => update(status), { signal: left });
  watchAlarms(left, (active) => {
    alarms = active;
    draw();
  });

  const look = async () => {
    const list = await allSubnets();
    subnets.update(list.toSorted((a, b) => fullness(b) - fullness(a)));
    subnets.hidden = false;
  };
  const timer = setInterval(() => look().catch(() => {}), subnetsEvery);
  left.addEventListener("abort", () => clearInterval(timer));
  await Promise.all([get("/v1/cluster").then(update), look()]); // The next event may be a second away.
}

const fullness = ({ usage: { used, size } }) => (Number(size) ? used / size : -1);

/** watchAlarms calls notify with the active alarms whenever they change, as a map from subject to text. */
function watchAlarms(left, notify) {
  const active = new Map();
  const source = new EventSource("/v1/events" + query({ kinds: "EVENT_KIND_ALARM" }));
  const end = () => source.close();
  left.addEventListener("abort", end);
  source.onopen = () => active.clear(); // A new stream starts with all active alarms.
  source.onmessage = ({ data }) => {
    const { result, error } = JSON.parse(data);
    if (error) return source.onerror();
    const alarm = result.event.alarm;
    if (alarm?.over) active.delete(alarm.subject);
    else if (alarm) active.set(alarm.subject, alarm.text);
    notify(active);
  };
  source.onerror = () => { // Open a new stream instead of resuming, because only a new stream repeats the active alarms.
    end();
    left.removeEventListener("abort", end);
    setTimeout(() => left.aborted || watchAlarms(left, notify), rest);
  };
}

function figuresOf(status, seen) {
  const steps = seen.slice(1).map((now, i) => now.map((n, k) => Math.max(0, n - seen[i][k])));
  const rates = steps.map(([ms, ended]) => ended * 1000 / ms);
  const times = steps.filter(([, , answers]) => answers).map(([, , answers, seconds]) => seconds * 1000 / answers);
  const alive = status.nodes.filter((n) => n.alive).length;
  const figure = (name, value, more) => el("div", {}, el("dt", {}, name), el("dd", {}, value, " ", more));
  return [
    figure("Quorum", el("span", { class: quorumClass(status) }, status.quorum_margin), el("small.line", {}, `${alive} of ${status.nodes.length} nodes alive`)),
    figure(`Messages to ${status.node_name}`, count(Math.round(rates.at(-1) ?? 0)), [el("small", {}, "per second"), curve(rates)]),
    figure(`Response time of ${status.node_name}`, times.length ? duration(times.at(-1)) : "–",
      [el("small", {}, times.length ? "on average" : "no messages"), curve(times)]),
    figure("Configuration", el("a", { href: "#/configuration" }, Number(status.revision) ? `revision ${status.revision}` : status.has_quorum ? "create the first" : "unknown without a quorum")),
  ];
}

const duration = (ms) => `${ms < 10 ? ms.toFixed(1) : count(Math.round(ms))} ms`;

/** curve draws the values of the last minute, with the newest on the right. */
function curve(values) {
  const top = Math.max(1, ...values);
  const points = values.map((v, i) => `${60 - values.length + i + 1},${21 - 20 * v / top}`).join(" ");
  return svg("svg", { class: "curve", viewBox: "0 0 60 22", preserveAspectRatio: "none", "aria-hidden": "true" }, svg("polyline", { points }));
}
