// The history page: past alarms and changes of the leader, as the nodes remember them.
import { severityOf } from "./alarms.js";
import { all } from "./api.js";
import { el, fill, span, when } from "./dom.js";
import { dense, table } from "./table.js";

/** @typedef {{alarm: import("./alarms.js").Alarm & {start_time: string, seen_by: string[]}, end_time?: string | null, count: number, duration: string, spans: {start_time: string, end_time: string}[]}} Entry */

const every = 5000; // ms between two requests
/** @type {Record<string, string>} */
const colours = { critical: "bad", warning: "warn" };

/**
 * pastAlarms returns the entries that lasted until a time or later, the latest first.
 * @param {number} since in ms
 * @returns {Promise<Entry[]>}
 */
export const pastAlarms = (since) => all("/v1/alarms/history", "entries", { since: new Date(since).toISOString() });

/**
 * alarmHistory is the page.
 * @param {HTMLElement} place
 * @param {string} _
 * @param {URLSearchParams} __
 * @param {AbortSignal} left
 */
export async function alarmHistory(place, _, __, left) {
  let entries = await pastAlarms(0);
  const found = el("div", {});
  const draw = () => fill(found, dense(table("Alarms and changes of the leader, latest first",
    ["Began", "Ended", "-For", "#-Times", "Severity", "Alarm", "#-Devices", "-Seen by"],
    entries.map(cellsOf), "The nodes remember no alarm.", { noun: "alarm" })));
  place.append(el("p.faint", {}, "The nodes remember alarms for 90 days, including the times without a quorum. An alarm that returned within an hour is one row."), found);
  draw();
  const shape = (/** @type {Entry[]} */ list) => list.map((e) => [e.alarm.title, e.count, Boolean(e.end_time)]).join();
  const timer = setInterval(async () => {
    const now = await pastAlarms(0).catch(() => entries); // The top of the page says that the node is not responding.
    if (shape(now) === shape(entries) || found.contains(document.activeElement)) return;
    entries = now;
    draw();
  }, every);
  left.addEventListener("abort", () => clearInterval(timer));
}

/** @param {Entry} entry */
function cellsOf({ alarm: a, end_time: end, count, duration }) {
  const moment = a.kind === "leader_changed";
  return [
    el("span.tight", { "data-sort": a.start_time }, when(a.start_time, true)),
    moment ? "" : el("span.tight", { "data-sort": end ?? "now" }, end ? when(end, true) : "active"),
    moment ? "" : el("span.tight", { "data-sort": parseFloat(duration) }, span(duration)), count,
    el("span", { class: colours[severityOf(a)] ?? "faint" }, severityOf(a)),
    [a.title, el("div.faint", {}, a.kind === "quorum_lost" ? a.text : `${a.subject}: ${a.text}`)], a.device_count ?? "", a.seen_by.join(", "),
  ];
}
