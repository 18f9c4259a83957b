// The audit page: the cluster's audit records, each chained to the previous record by a hash.
import { follow } from "./api.js";
import { el, field, fill, many, problem, person, when, word } from "./dom.js";
import { begin, search } from "./search.js";
import { dense, table } from "./table.js";

export async function audit(place, _, parameters, left) {
  const given = (name) => ({ value: parameters.get(name) });
  const form = el("form.fields", { role: "search" }, field("search", { type: "search", ...given("search") }, "Contains"),
    field("author", given("author"), "User"),
    field("since", { type: "datetime-local", ...given("since") }, "From"), field("until", { type: "datetime-local", ...given("until") }, "To"));
  const instant = (text) => text && new Date(text).toISOString();
  await search(place, form, left, "audit", async (wanted) =>
    recordsOf(await begin("/v1/audit", "records", { ...wanted, since: instant(wanted.since), until: instant(wanted.until), stale: true })));
  const answer = el("div", {});
  const save = el("button", { onclick: async () => {
    save.disabled = true;
    fill(answer, await exported(left).catch(problem));
    save.disabled = false;
  } }, "Export all for verification");
  place.append(el("div.row", {}, save), answer);
}

const csv = () => ({
  ...Object.fromEntries(["number", "time", "author", "description", "outcome", "method", "subject", "source"].map((name) => [name, (r) => r[name]])),
  values: (r) => linesOf(r.diff).join("\n"),
});

/**
 * linesOf describes the old and new values of a record, with one line per value.
 * @type {(diff?: Record<string, any>) => string[]}
 */
function linesOf(diff) {
  if (!diff) return [];
  if (diff.withheld) return ["Only administrators can read the old and new values."];
  const lines = diff.objects.flatMap(({ name, kind, fields }) => (kind === "changed"
    ? fields.map((f) => `${name}: ${f.field} from ${f.before || "none"} to ${f.after || "none"}`)
    : [`${name} ${kind}`, ...fields.map((f) => `${name}: ${f.field} ${kind === "added" ? "is " + f.after : "was " + f.before}`)]));
  return diff.omitted ? [...lines, `The record is cut here: it omits ${many(diff.omitted, "object")}.`] : lines;
}

const openLines = 3; // lines of values that a row shows without a click

/**
 * valuesOf shows the old and new values of a record. A long list is collapsed.
 * @type {(diff?: Record<string, any>) => HTMLElement | HTMLElement[]}
 */
function valuesOf(diff) {
  const lines = linesOf(diff).map((line) => el("div.faint", {}, line));
  return lines.length > openLines ? el("details", {}, el("summary", {}, "Old and new values"), lines) : lines;
}

function recordsOf({ items, rest }) {
  return dense(table("Audit records, newest first", ["#-Number", "Time", "User", "Change", "Outcome", "=Method", "=From"], items, "No matching records.",
    { rest, csv, noun: "record", filter: false, cellsOf: (r) => [
      r.number, el("span.tight", { "data-sort": r.number }, when(r.time)), el("span.tight", { title: `${r.author}, ${word(r.role, "ROLE_")}` }, person(r.author)?.textContent),
      [el("span.lines", {}, r.description), valuesOf(r.diff)],
      el("span", { class: { granted: "good", begun: "faint" }[r.outcome] ?? "bad" }, r.outcome.replaceAll("_", " ")),
      el("span.faint", {}, r.method), r.source,
    ] }));
}

/** exported downloads all records in the format of dhcpctl audit export. */
async function exported(left) {
  const lines = [];
  for await (const { record } of follow("/v1/audit:export", {}, left)) lines.push(JSON.stringify(record) + "\n");
  const url = URL.createObjectURL(new Blob(lines, { type: "application/x-ndjson" }));
  const link = el("a", { href: url, download: "audit.json" }, "audit.json");
  left.addEventListener("abort", () => URL.revokeObjectURL(url));
  link.click();
  return el("p.done", {}, `Exported: ${many(lines.length, "record")}, in `, link, ". To verify them, run ", el("code", {}, "dhcpctl audit verify audit.json"), ".");
}
