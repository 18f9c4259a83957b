// The audit page: the cluster's audit records, each chained to the previous record by a hash.
import { follow } from "./api.js";
import { download, el, field, many, person, word } from "./dom.js";
import { perform } from "./results.js";
import { lister, search } from "./search.js";
import { dense, table } from "./table.js";
import { when } from "./times.js";
import { view } from "./view.js";

/** @typedef {import("./api.js").Message} Message */

/** @type {import("./links.js").Page} */
export function audit(place, _, parameters, left) {
  const given = (/** @type {string} */ name) => ({ value: parameters.get(name) });
  const form = el("form.fields", { role: "search" },
    field("search", { type: "search", ...given("search") }, "Contains"),
    field("author", given("author"), "User"),
    field("since", { type: "datetime-local", ...given("since") }, "From"),
    field("until", { type: "datetime-local", ...given("until") }, "To"));
  /** @type {(minute: string, seconds: number) => string} */
  const instant = (minute, seconds) => minute && new Date(Date.parse(minute) + 1000 * seconds).toISOString();
  search(place, form, left, (wanted, found, signal) => {
    const period = { since: instant(wanted.since, 0), until: instant(wanted.until, 59) };
    view(found, signal, lister("/v1/audit", "records", { ...wanted, ...period, stale: true }), recordsOf);
  });
  const onclick = () => perform("Exporting the audit trail…", (send) => exported(send.signal));
  place.append(el("div.row", {}, el("button", { onclick }, "Export all for verification")));
}

/** @type {import("./table.js").Options["csv"]} */
const csv = () => ({
  ...Object.fromEntries(
    ["number", "time", "author", "description", "outcome", "method", "subject", "source"].map((name) => [
      name,
      (/** @type {Message} */ r) => r[name],
    ]),
  ),
  values: (r) => linesOf(r.diff).join("\n"),
});

/**
 * linesOf describes the old and new values of a record, with one line per value.
 * @type {(diff?: Record<string, any>) => string[]}
 */
function linesOf(diff) {
  if (!diff) return [];
  if (diff.withheld) return ["Only administrators can read the old and new values."];
  /** @type {{name: string, kind: string, fields: Message[]}[]} */
  const objects = diff.objects;
  const lines = objects.flatMap(({ name, kind, fields }) =>
    kind === "changed"
      ? fields.map((f) => `${name}: ${f.field} from ${f.before || "none"} to ${f.after || "none"}`)
      : [
          `${name} ${kind}`,
          ...fields.map(
            (f) => `${name}: ${f.field} ${kind === "added" ? "is " + f.after : "was " + f.before}`),
        ],
  );
  return diff.omitted
    ? [...lines, `The record is cut here: it omits ${many(diff.omitted, "object")}.`]
    : lines;
}

const openLines = 3; // lines of values that a row shows without a click

/**
 * valuesOf shows the old and new values of a record. A long list is collapsed.
 * @type {(record: Message) => HTMLElement | HTMLElement[]}
 */
function valuesOf({ diff, number }) {
  const lines = linesOf(diff).map((line) => el("div.faint", {}, line));
  return lines.length > openLines
    ? el("details", { "data-key": number }, el("summary", {}, "Old and new values"), lines)
    : lines;
}

/** @type {(list: Message) => HTMLElement} */
function recordsOf({ items, rest }) {
  return dense(
    table("Audit records, newest first",
      ["#-Number", "Time", "User", "Change", "Outcome", "=Method", "=From"],
      items,
      "No matching records.",
      {
        rest,
        csv,
        noun: "record",
        filter: false,
        cellsOf: (r) => [
          r.number,
          el("span.tight", { "data-sort": r.number }, when(r.time)),
          el("span.tight", { title: `${r.author}, ${word(r.role, "ROLE_")}` }, person(r.author)?.textContent),
          [el("span.lines", {}, r.description), valuesOf(r)],
          el("span",
            { class: { granted: "good", begun: "faint" }[String(r.outcome)] ?? "bad" },
            r.outcome.replaceAll("_", " ")),
          el("span.faint", {}, r.method),
          r.source,
        ],
      },
    ));
}

/**
 * exported downloads all records in the format of dhcpctl audit export.
 * @type {(left: AbortSignal) => Promise<import("./results.js").Result>}
 */
async function exported(left) {
  const lines = [];
  for await (const { record } of follow("/v1/audit:export", {}, left))
    lines.push(JSON.stringify(record) + "\n");
  download("audit.json", "application/x-ndjson", lines);
  const command = el("code", {}, "dhcpctl audit verify audit.json --cluster");
  return {
    words: [`Exported: ${many(lines.length, "record")}, in audit.json. To verify them, run `, command, "."],
  };
}
