// The events page: a live stream of events. If this node fails, the stream can be resumed on another node.
import { follow, get, query } from "./api.js";
import { el, fill, person, problem, when, word } from "./dom.js";
import { foldFilters } from "./fold.js";
import { afterInput, remember } from "./search.js";
import { dense, table } from "./table.js";

const kinds = [["", "everything"], ["LEASE", "leases"], ["NODE", "nodes"], ["CONFIG", "configuration"], ["ALARM", "alarms"]];
const columns = ["Time", "Kind", "Event"];
const before = 1000; // number of past log entries whose events are shown first
const most = 500; // maximum number of events shown
const together = 100; // ms for which events are collected before they are drawn
const silence = 25_000; // ms; a node sends a message at least every 10 s
const rest = 2000; // ms before the next attempt

export async function events(place, _, parameters, left) {
  const form = el("form.row", { role: "search" },
    el("input.grow", { type: "search", name: "search", value: parameters.get("search"), autocomplete: "off",
      "aria-label": "Search lease events", placeholder: "Search lease events: address, MAC, client ID, name, circuit or vendor class" }),
    el("select", { name: "kind", "aria-label": "Kind" }, kinds.map(([value, title]) =>
      el("option", { value, selected: parameters.get("kind") === value }, title))),
    el("button", { type: "button", "aria-pressed": "false", onclick: ({ target }) => {
      paused = !paused;
      target.ariaPressed = String(paused);
      if (!paused) show([]);
    } }, "Pause"));
  const state = el("p.faint", { role: "status" }, "Connecting…");
  const found = el("div", {});
  foldFilters(form);
  place.append(form, state, found);

  let paused = false;
  let rows = []; // newest first
  let list; // the table, once the stream has started
  let due;
  const draw = () => {
    due = null;
    if (paused) return;
    if (list) list.update(rows);
    else fill(found, list = dense(table("Events, newest first", columns, rows, "No recent events match. New events appear here as they happen, and earlier problems are under Past alarms.", { noun: "event", filter: false, size: most })));
  };
  const show = (more) => {
    rows = [...more, ...rows].slice(0, most);
    due ??= setTimeout(draw, together);
  };

  let nodes = [];
  addEventListener("cluster", ({ detail: status }) => { nodes = status.nodes; }, { signal: left });
  const status = await get("/v1/cluster");
  nodes = status.nodes;
  let after = parameters.get("after") ?? String(Math.max(0, status.applied_index - before));
  let name = status.node_name;
  let listening;
  const listen = async () => {
    listening?.abort();
    const mine = listening = new AbortController();
    const signal = AbortSignal.any([mine.signal, left]);
    while (!signal.aborted) {
      const { kind, search } = Object.fromEntries(new FormData(form));
      try {
        ({ node_name: name } = await get("/v1/cluster")); // A different node may have taken over this address.
        const live = el("span", {}, `Live at ${name}. Alarms that ended before you opened this page are under `, el("a", { href: "#/history" }, "Past alarms"), ".");
        for await (const { event } of follow("/v1/events", { after, kinds: kind && "EVENT_KIND_" + kind, search }, signal, silence)) {
          if (!live.isConnected) fill(state, live);
          after = event.position;
          if (event.kind !== "EVENT_KIND_POSITION") show([cellsOf(event)]);
          else if (!list) show([]);
        }
      } catch (e) {
        if (signal.aborted) return;
        const next = e.details?.find((d) => d.reason === "MISSED")?.metadata.position;
        if (next) {
          after = next;
          show([["", el("span.warn", {}, "gap"), "This node's history does not contain the events before this point."]]);
          continue;
        }
        fill(state, e.status >= 400 && e.status < 500 ? problem(e) : elsewhere(name, nodes, { after, kind, search }));
      }
      await new Promise((resolve) => setTimeout(resolve, rest));
    }
  };
  const anew = () => {
    remember("events", form);
    fill(found);
    [rows, list] = [[], null];
    after = String(Math.max(0, parseInt(after) - before));
    listen();
  };
  afterInput(form, left, anew);
  listen();
}

/** elsewhere returns links to the other nodes, which resume the stream at the same position. */
function elsewhere(name, nodes, wanted) {
  const others = nodes.filter((n) => !n.self && n.admin_address).map((n, i) =>
    [i ? " or " : "", el("a", { href: `https://${n.admin_address}/#/events${query(wanted)}` }, n.name)]);
  return [el("span.bad", {}, `${name} is not responding.`), others.length > 0 && [" To continue without missing an event, open ", others, "."]];
}

const colours = { alarm: "bad", config: "warn", node: "warn" };

function cellsOf(e) {
  const kind = word(e.kind, "EVENT_KIND_");
  const [address, author] = [e.lease?.address, (e.lease ?? e.config ?? e.reservation)?.author];
  const text = author ? e.text.replace(", by " + author, () => ", by " + person(author).textContent) : e.text;
  return [el("span.tight", {}, when(e.alarm && !e.alarm.over && e.alarm.start_time || e.time, true)), el("span", { class: e.alarm?.over ? "good" : colours[kind] ?? "faint" }, kind),
    el("span", { title: author }, address ? [el("a.mono", { href: "#/leases/" + address }, address), text.slice(address.length),
      e.lease.vendor_class && el("span.faint", {}, " · ", e.lease.vendor_class)]
      : e.config ? el("a", { href: "#/configuration" }, text) : e.alarm && !e.alarm.over ? el("a", { href: "#/doctor" }, text) : text)];
}
