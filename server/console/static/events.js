// The events page: a live stream of events. If this node fails, the stream can be resumed on another node.
import { cluster, follow, get, query, Refused } from "./api.js";
import { el, fill, person, word } from "./dom.js";
import { keep } from "./refresh.js";
import { search, searchField } from "./search.js";
import { dense, table } from "./table.js";
import { when } from "./times.js";

/** @typedef {import("./api.js").Message} Message */

const kinds = [
  ["", "everything"],
  ["LEASE", "leases"],
  ["NODE", "nodes"],
  ["CONFIG", "configuration"],
  ["ALARM", "alarms"],
];
const columns = ["Time", "Kind", "Event"];
const before = 1000; // number of past log entries that are searched for the first events
const most = 500; // maximum number of events shown
const together = 100; // ms for which events are collected before they are drawn
const silence = 25_000; // ms; a node sends a message at least every 10 s
const none =
  "No recent events match. New events appear here as they happen, and earlier problems are " +
  "under Past alarms.";

/** @type {import("./links.js").Page} */
export function events(place, _, parameters, left) {
  const pause = el("button", { type: "button", "aria-pressed": "false" }, "Pause");
  const form = el("form.row", { role: "search" },
    searchField(parameters, "Search lease events",
      "Search lease events: address, MAC, client ID, name, circuit or vendor class"),
    el("select", { name: "kind", "aria-label": "Kind" },
      kinds.map(([value, title]) =>
        el("option", { value, selected: parameters.get("kind") === value }, title))),
    pause);
  pause.addEventListener("click", () => {
    pause.ariaPressed = String(pause.ariaPressed !== "true");
  });
  let after = parameters.get("after");
  search(place, form, left, (wanted, found, signal) => {
    pause.ariaPressed = "false"; // A paused table would not show the result.
    keepEvents(found, signal, { ...wanted, after }, eventTable(pause, signal));
    after = null;
  });
}

/**
 * eventTable creates the table, which collects new rows while the button pause is pressed.
 * @param {HTMLElement} pause
 * @param {AbortSignal} left
 */
function eventTable(pause, left) {
  const element = dense(
    table("Events, newest first", columns, [], none, { noun: "event", filter: false, size: most }));
  /** @type {unknown[][]} newest first */
  let rows = [];
  // Rows are built only when they are drawn, because an import sends far more events than the table shows.
  /** @type {(() => unknown[])[]} oldest first */
  let waiting = [];
  let due = 0;
  const draw = () => {
    due = 0;
    if (pause.ariaPressed === "true") return;
    rows = [...waiting.toReversed().map((build) => build()), ...rows].slice(0, most);
    waiting = [];
    element.hidden = false;
    element.update(rows);
  };
  const add = (/** @type {(() => unknown[]) | undefined} */ build) => {
    if (build) waiting.push(build);
    if (waiting.length > most) waiting.shift();
    due ||= setTimeout(draw, together);
  };
  element.hidden = true;
  pause.addEventListener("click", draw, { signal: left });
  return { element, add };
}

/**
 * keepEvents passes the events to list. Each refresh starts the stream again if it has ended.
 * @param {HTMLElement} place
 * @param {AbortSignal} left
 * @param {Message} wanted the search, the kind, and the position after which the stream begins
 * @param {ReturnType<typeof eventTable>} list
 */
function keepEvents(place, left, { search, kind, after }, list) {
  const state = el("p.faint", { role: "status" }, "Connecting…");
  fill(place, state, list.element);
  let name = "This node";
  /** @type {(started: (value?: unknown) => void) => Promise<void>} */
  const listen = async (started) => {
    const request = { after, kinds: kind && "EVENT_KIND_" + kind, search, max_past_events: most };
    try {
      for await (const { event } of follow("/v1/events", request, left, silence)) {
        after = event.position;
        list.add(event.kind === "EVENT_KIND_POSITION" ? undefined : () => cellsOf(event));
        started();
      }
    } catch (e) {
      const missed = e instanceof Refused && e.details.find((d) => d.reason === "MISSED");
      if (!missed) throw e;
      after = missed.metadata.position;
      list.add(() => [
        "",
        el("span.warn", {}, "gap"),
        "Some events before this point are not shown, because this node's history is incomplete.",
      ]);
      await listen(started);
    }
  };
  /** @type {Promise<unknown> | undefined} */
  let stream;
  const load = async (/** @type {AbortSignal} */ signal) => {
    const status = await get("/v1/cluster", {}, signal); // Another node may have taken over this address.
    after ??= String(Math.max(0, status.applied_index - before));
    stream ??= new Promise((resolve, reject) => {
      listen(resolve)
        .then(resolve, reject)
        .finally(() => {
          stream = undefined;
        });
    });
    await stream;
    return status.node_name;
  };
  keep(list.element, left, load,
    (node) => {
      name = node;
      fill(state,
        `Live at ${name}. Alarms that ended before you opened this page are under `,
        el("a", { href: "#/history" }, "Past alarms"),
        ".");
    },
    {
      every: 1000,
      failed: (e) =>
        fill(state,
          e instanceof Refused && e.details.length ? e.message : elsewhere(name, { after, kind, search })),
    },
  );
}

/**
 * elsewhere returns links to the other nodes, which resume the stream at the same position.
 * @type {(name: string, wanted: Message) => unknown[]}
 */
function elsewhere(name, wanted) {
  /** @type {Message[]} */
  const nodes = cluster.status?.nodes ?? [];
  const others = nodes
    .filter((n) => !n.self && n.admin_address)
    .map((n, i) => [
      i ? " or " : "",
      el("a", { href: `https://${n.admin_address}/#/events${query(wanted)}` }, n.name),
    ]);
  return [
    el("span.bad", {}, `${name} is not responding.`),
    others.length > 0 && [" To continue without missing an event, open ", others, "."],
  ];
}

/** @type {Record<string, string>} */
const colours = { alarm: "bad", config: "warn", node: "warn" };

/** @type {(event: Message) => unknown[]} */
function cellsOf(e) {
  const kind = word(e.kind, "EVENT_KIND_");
  const [address, author] = [e.lease?.address, (e.lease ?? e.config ?? e.reservation)?.author];
  const text = author ? e.text.replace(author, () => person(author)?.textContent) : e.text;
  return [
    el("span.tight", {}, when((e.alarm && !e.alarm.over && e.alarm.start_time) || e.time, true)),
    el("span", { class: e.alarm?.over ? "good" : (colours[kind] ?? "faint") }, kind),
    el("span", { title: author },
      address
        ? [
            el("a.mono", { href: "#/leases/" + address }, address),
            text.slice(address.length),
            e.lease.vendor_class && el("span.faint", {}, " · ", e.lease.vendor_class),
          ]
        : e.config
          ? el("a", { href: "#/configuration" }, text)
          : e.alarm && !e.alarm.over
            ? el("a", { href: "#/doctor" }, text)
            : text),
  ];
}
