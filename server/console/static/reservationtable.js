// The import of reservations from a spreadsheet: a table is pasted or dropped, previewed row by row, and
// imported. The node parses the table.
import { consult, hasStatus } from "./api.js";
import { cautions, forForm, goneFields, statementOf } from "./blocked.js";
import { ask } from "./dialog.js";
import { capitalised } from "./doctor.js";
import { el, exampleHint, fill, many, problem, word } from "./dom.js";
import { valuesOf } from "./search.js";
import { table } from "./table.js";

/** @typedef {import("./api.js").Message} Message */
/** @typedef {import("./blocked.js").Blocked} Blocked */

const pause = 300; // ms after the last keystroke before the node validates the text

/**
 * base64 returns the content of a file in Base64, as the API expects it.
 * @type {(file: Blob) => Promise<string>}
 */
const base64 = (file) =>
  new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result).replace(/^.*?,/, ""));
    reader.onerror = () => reject(new Error("This file cannot be read."));
    reader.readAsDataURL(file);
  });

/** importTable asks for a table of devices, and imports it. */
export function importTable() {
  const answer = el("div.preview", { role: "status" });
  /** @type {{octets: string, columns: string[], preview: Message} | null} */
  let looked; // the table, and the node's preview of the import
  let latest = 0;
  /** @type {Blob} */
  let last; // the file that is previewed
  const look = async (/** @type {Blob} */ file) => {
    const mine = ++latest;
    const columns = named.value.split("\n").filter((line) => line.trim());
    const values = named.form ? valuesOf(named.form) : {};
    last = file;
    looked = null;
    fill(answer);
    if (!file.size) return;
    try {
      const octets = await base64(file);
      const preview = await consult("/v1/reservations:import", {
        table: octets,
        columns,
        validate_only: true,
        ...statementOf(values),
      });
      if (mine !== latest) return;
      looked = { octets, columns, preview };
      fill(answer, bookings(preview, values), difference(preview));
    } catch (e) {
      if (mine === latest)
        fill(answer,
          choices(e, (lines) => {
            named.value = lines;
            named.focus();
            look(file);
          }) ?? [problem(/** @type {Error} */ (e)), again],
        );
    }
  };
  const again = el("p", {}, el("button", { type: "button", onclick: () => look(last) }, "Check again"));
  let timer = 0;
  const soon = (/** @type {Blob} */ file) => {
    clearTimeout(timer);
    latest++;
    looked = null;
    if (file) timer = setTimeout(() => look(file), pause);
    last = file;
  };
  const paste = el("textarea", {
    rows: 4,
    name: "pasted",
    spellcheck: "false",
    oninput: () => soon(new Blob([paste.value])),
  });
  const named = el("textarea", { rows: 2, name: "columns", spellcheck: "false", oninput: () => soon(last) });
  const choose = el("input", {
    type: "file",
    accept: ".csv,.txt,.tsv,text/*",
    onchange: () => choose.files?.[0] && look(choose.files[0]),
  });
  const gone = goneFields();
  gone.addEventListener("change", () => soon(last));
  const content = el("div.fields",
    {
      ondragover: (/** @type {Event} */ event) => event.preventDefault(),
      ondrop: (/** @type {DragEvent} */ event) => {
        if (!event.dataTransfer?.files.length) return; // The browser inserts dropped text itself.
        event.preventDefault();
        choose.files = event.dataTransfer.files;
        look(choose.files[0]);
      },
    },
    el("label", {}, "Cells of a spreadsheet, with their headings", paste),
    el("label", {}, "Or choose a CSV file, or drop it here", choose),
    el("label", {},
      "Columns whose headings are unclear, one per line",
      named,
      exampleHint("address=host_ip")),
    gone);
  return ask("Import reservations", [content, answer], "Import", async (values, send) => {
    if (!looked) throw new Error("Paste a table or choose a file, and review the changes first.");
    const { octets, columns, preview } = looked;
    if (!preview.added && !preview.changed) throw new Error("The table changes nothing.");
    const request = { table: octets, columns, plan: preview.plan, leave_refused: preview.refused > 0 };
    try {
      return resultOf(await send.post("/v1/reservations:import", { ...request, ...statementOf(values) }));
    } catch (e) {
      if (hasStatus(e, 400) || hasStatus(e, 409)) answer.prepend(again); // The preview may be outdated.
      throw e;
    }
  });
}

/** @param {Message} answer */
function resultOf({ added, changed, refused }) {
  const omitted = refused > 0 && el("strong.warn", {}, ` ${many(refused, "row")} refused, and left out.`);
  return {
    words: [`The table was imported: ${many(added, "reservation")} added, ${changed} changed.`, omitted],
  };
}

/**
 * choices shows why a table is ambiguous, with a button for each way to name its columns. It returns nothing
 * for other errors.
 * @type {(error: any, take: (lines: string) => void) => HTMLElement[] | undefined}
 */
function choices(error, take) {
  const { why, ...ways } =
    error.details?.find((/** @type {any} */ d) => d.reason === "COLUMNS")?.metadata ?? {};
  return (
    why && [
      problem({ message: why + ". Name the columns above, or begin with a proposal:" }),
      ...Object.keys(ways)
        .sort()
        .map((key) =>
          el("p", {},
            el("button",
              { type: "button", onclick: () => take(ways[key]) },
              ways[key].replaceAll("\n", ", ")))),
    ]
  );
}

/**
 * bookings lists the addresses that stay blocked after the import, and the leases that the import deletes.
 * @type {(preview: {blocked: Blocked[], freed?: {addresses: Blocked[]}}, values: Message) => unknown}
 */
function bookings({ blocked, freed }, values) {
  const deleted = (/** @type {Blocked} */ b) => [
    `The lease of ${b.holder} will be deleted.`,
    cautions([b], values).map((text) => el("div.warn", {}, capitalised(text) + ".")),
  ];
  const words = (/** @type {Blocked} */ b) =>
    forForm([b.reason, b.remedy].filter(Boolean).join(": "), values.old_device_gone ? undefined : b);
  const rows = [
    ...blocked.map((b) => [b.address, el("span.warn", {}, capitalised(words(b)) + ".")]),
    ...(freed?.addresses ?? []).map((b) => [b.address, deleted(b)]),
  ];
  return rows.length > 0 && table("Blocked addresses", ["Blocked address", "Result"], rows, "", { size: 10 });
}

/**
 * difference shows the result of each row, with the refused rows first.
 * @type {(preview: Message & {rows: Message[], columns: Message[], remarks: string[]}) => unknown}
 */
function difference({ rows, columns, remarks, added, changed, unchanged, refused }) {
  const result = (/** @type {Message} */ row) => word(row.result, "IMPORTED_ROW_RESULT_");
  const all = rows
    .filter((row) => result(row) !== "unchanged")
    .sort((a, b) => Number(result(b) === "refused") - Number(result(a) === "refused"));
  const used = columns
    .filter((c) => c.field)
    .map((c) => `${c.name} → ${c.part && c.part + "."}${c.label ? "label " + c.label : c.field}`);
  const left = columns.filter((c) => !c.field).map((c) => c.name + (c.secret ? " (a secret)" : ""));
  return [
    el("p", {},
      `${many(added, "reservation")} to add, ${changed} to change, ${unchanged} unchanged. `,
      refused > 0 && el("strong", {}, `${many(refused, "row")} refused, and left out.`)),
    el("p.faint", {}, "Columns: " + used.join(", ")),
    remarks.map((text) => el("p.faint", {}, text)),
    left.length > 0 && el("p.faint", {}, "Columns that are left out: " + left.join(", ")),
    all.length > 0 &&
      table("Rows", ["#Row", "Result", "Reservation", "Change or reason"], all, "", {
        cellsOf: (row) => [
          row.row,
          result(row),
          [
            row.reservation.address || row.reservation.prefix,
            row.reservation.name || row.reservation.hostname,
          ]
            .filter(Boolean)
            .join(" "),
          [
            ...row.problems.map((/** @type {Message} */ p) =>
              el("div", {}, (p.column && p.column + ": ") + p.text)),
            ...row.changes.map((/** @type {Message} */ c) =>
              el("div", {}, `${word(c.field, "")}: ${c.before || "none"} → ${c.after || "none"}`)),
          ],
        ],
      }),
  ].flat();
}
