// The history page: past alarms and changes of the leader, as the nodes remember them.
import { severityOf } from "./alarms.js";
import { all, get } from "./api.js";
import { el, span } from "./dom.js";
import { dense, table } from "./table.js";
import { when } from "./times.js";
import { view } from "./view.js";

/**
 * @typedef {{alarm: import("./alarms.js").Alarm & {start_time: string, seen_by: string[]}, end_time?: string
 *   | null, count: number, duration: string, spans: {start_time: string, end_time: string}[]}} Entry
 */

/** @type {Record<string, string>} */
const colours = { critical: "bad", warning: "warn" };

/**
 * pastAlarms returns the entries that lasted until a time or later, the latest first.
 * @param {number} since in ms
 * @param {AbortSignal} signal
 * @returns {Promise<Entry[]>}
 */
export const pastAlarms = (since, signal) =>
  all("/v1/alarms/history", "entries", { since: new Date(since).toISOString() }, signal);

/**
 * withMutes returns all entries. An active entry has the mute that its alarm has now.
 * @param {AbortSignal} signal
 */
async function withMutes(signal) {
  /** @type {[Entry[], {alarms: import("./alarms.js").Alarm[]}]} */
  const [entries, { alarms }] = await Promise.all([pastAlarms(0, signal), get("/v1/alarms", {}, signal)]);
  for (const { alarm } of entries.filter((e) => !e.end_time)) {
    alarm.mute = alarms.find((a) => a.kind === alarm.kind && a.subject === alarm.subject)?.mute;
  }
  return entries;
}

/** @type {import("./links.js").Page} */
export function alarmHistory(place, _, __, left) {
  const found = el("div", {});
  const columns = ["Began", "Ended", "-For", "#-Times", "Severity", "Alarm", "#-Devices", "-Seen by"];
  place.append(
    el("p.faint", {},
      "The nodes remember alarms for 90 days, including the times without a " +
        "quorum. An alarm that returned within an hour is one row."),
    found);
  view(found, left, withMutes, (entries) =>
    dense(
      table("Alarms and changes of the leader, latest first", columns, entries,
        "The nodes remember no alarm.",
        { noun: "alarm", cellsOf })));
}

/** @param {Entry} entry */
function cellsOf({ alarm: a, end_time: end, count, duration }) {
  const moment = a.kind === "leader_changed";
  return [
    el("span.tight", { "data-sort": a.start_time }, when(a.start_time, true)),
    moment ? "" : el("span.tight", { "data-sort": end ?? "now" }, end ? when(end, true) : "active"),
    moment ? "" : el("span.tight", { "data-sort": parseFloat(duration) }, span(duration)),
    count,
    el("span", { class: colours[severityOf(a)] ?? "faint" }, severityOf(a)),
    [a.title, el("div.faint", {}, a.kind === "quorum_lost" ? a.text : `${a.subject}: ${a.text}`)],
    a.device_count ?? "",
    a.seen_by.join(", "),
  ];
}
