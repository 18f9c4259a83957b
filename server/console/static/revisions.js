// The history of the configuration: its revisions, and the changes of reservations between them.
import { known, orEmpty } from "./api.js";
import { ago, count, el, fill, person, problem, word } from "./dom.js";
import { mainPart } from "./parts.js";
import { keep } from "./refresh.js";
import { table } from "./table.js";
import { when } from "./times.js";

/** @typedef {import("./api.js").Message} Message */
/** @typedef {{show: (r: Message) => unknown, rollBack?: (r: Message) => unknown}} Actions */

const noAudit = { records: [] };

/**
 * keepRevisions keeps place filled with the history of a part. Reservations outside the file belong to no
 * part, so their changes are listed with the main text.
 * @type {(place: HTMLElement, part: string, left: AbortSignal, actions: Actions) => void}
 */
export function keepRevisions(place, part, left, actions) {
  /** @type {Message[]} the revisions with their changes, which are slow to compute */
  let told = [];
  const load = async (/** @type {AbortSignal} */ signal) => {
    const [{ revisions = [] }, { records }] = await Promise.all([
      orEmpty(known("/v1/config/revisions", { part }, signal)),
      part === mainPart ? known("/v1/audit", { search: "reservation", page_size: 500 }, signal) : noAudit,
    ]);
    const changed = records.filter(
      (/** @type {Message} */ r) => r.outcome === "granted" && changesRecords(r));
    if (told[0]?.revision !== revisions[0]?.revision) {
      if (!place.firstChild) draw({ revisions, changed });
      told = (await known("/v1/config/revisions", { part, changes: true }, signal)).revisions;
    }
    return { revisions: told, changed };
  };
  /** @type {(data: Message) => void} */
  const draw = ({ revisions, changed }) =>
    fill(place, historyOf(revisions, rowsBetween(revisions, changed), actions));
  keep(place, left, load, draw, { every: 5000, patience: 10_000 });
}

/**
 * changesRecords reports whether an audit record is about reservations outside the configuration file.
 * Changes to the file have the subject "config".
 * @type {(r: Message) => boolean}
 */
const changesRecords = (r) => r.method.startsWith("ReservationService/") && r.subject !== "config";

/**
 * others returns an expandable list of all reservations in a bulk change, whose summary may name only a few.
 * @type {(record: Message) => HTMLElement | null}
 */
function others({ number, method }) {
  if (!["ChangeReservations", "ImportReservations"].includes(method.split("/")[1])) return null;
  const list = el("div", {}, "…");
  const look = async () => {
    const { reservations } = await known(`/v1/audit/${number}`);
    fill(list,
      reservations.length
        ? reservations.map((/** @type {Message} */ r) =>
            el("div", {},
              [r.address, r.hostname, word(r.kind, "RESERVATION_EVENT_KIND_")].filter(Boolean).join(" ")))
        : "The history of this node does not reach back that far.");
  };
  const details = el("details", { "data-key": number }, el("summary", {}, "Show all"), list);
  details.ontoggle = () => details.open && look().catch((e) => fill(list, problem(e)));
  return details;
}

const together = 3; // reservation changes that a row shows; the rest are collapsed

/**
 * historyOf lists the revisions and the reservation changes between them, newest first.
 * @type {(revisions: Message[], between: Map<number, unknown[]>, actions: Actions) => HTMLElement}
 */
function historyOf(revisions, between, { show, rollBack }) {
  const rows = revisions.map((r) => [
    r.revision,
    ago(r.create_time),
    person(r.author),
    r.changes.length > 0 && [
      r.changes.map((/** @type {string} */ words) => el("div", {}, words)),
      r.change_count > r.changes.length &&
        el("div.faint", {}, `and ${count(r.change_count - r.changes.length)} more`),
    ],
    r.comment,
    el("span.tight", {},
      el("button.plain", { onclick: () => show(r) }, "Show"),
      rollBack && r !== revisions[0] && el("button.plain", { onclick: () => rollBack(r) }, "Roll back")),
  ]);
  return table("History",
    ["#Revision", "Time", "Author", "Changes", "-Comment", ""],
    [...rows, null].flatMap((row, i) => [between.get(i), row].filter(Boolean)));
}

/**
 * rowsBetween returns the rows for the reservation changes between the revisions, keyed by the number of
 * newer revisions.
 * @param {{create_time: string}[]} revisions
 * @param {{number: string, method: string, time: string, author: string, description: string}[]} changed
 */
function rowsBetween(revisions, changed) {
  const times = revisions.map((r) => Date.parse(r.create_time));
  const groups = Map.groupBy(changed, (c) => times.filter((t) => t > Date.parse(c.time)).length);
  const rows = new Map();
  for (const [newer, list] of groups) {
    const lines = list.map((c) =>
      el("div", {}, c.description,
        list.length > 1 && el("span.faint", {}, " ", person(c.author), ", ", when(c.time)),
        others(c)));
    const authors = [...new Set(list.map((c) => c.author))].map((a, i) => [i ? ", " : "", person(a)]);
    const rest =
      list.length > together &&
      el("details",
        { "data-key": "before " + list.at(-1)?.number },
        el("summary", {}, `${count(list.length - together)} more`),
        lines.slice(together));
    rows.set(newer, ["", ago(list[0].time), authors, [lines.slice(0, together), rest], "", ""]);
  }
  return rows;
}
