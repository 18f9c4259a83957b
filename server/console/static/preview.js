// The preview of a change to the configuration, for the editor, the forms and rollbacks. The button and the
// verdict come first, then the details.
import { Refused } from "./api.js";
import { changedLines, currentText } from "./changedlines.js";
import { ask } from "./dialog.js";
import { count, el, field, fill, many, person } from "./dom.js";
import { pageOf } from "./links.js";
import { manual } from "./manual.js";
import { mainPart, partOf } from "./parts.js";
import { renewed } from "./rebase.js";
import { rehearsal } from "./rehearsal.js";
import { table } from "./table.js";

/**
 * @typedef {object} Diff A DiffConfigResponse of the API.
 * @property {string} revision
 * @property {string} base_revision
 * @property {string[]} [parts]
 * @property {{kind: string, path: string, text: string}[]} changes
 * @property {{kind: string, path: string, text: string, author: string, revision: string,
 *   outside_file?: boolean}[]} overwritten
 * @property {string[]} warnings
 * @property {string[]} [conflicts]
 * @property {{lease: {address: string, device_name: string, hardware_address: string}, reason: string}[]}
 *   stranded
 * @property {string} stranded_count
 */

/** @typedef {{what: string, after: string, client_count: string}} Group An AffectedClients of the API. */
/**
 * @typedef {{summary: string, affected_count: string, groups: Group[], failure: string,
 *   missing_nodes: string[], not_played?: {reason: string}[]}} Rehearsal A Rehearsal of the API.
 */

/**
 * @typedef {import("./action.js").Sender} Sender
 * @typedef {import("./dialog.js").Values} Values
 * @typedef {import("./results.js").Result} Result
 * @typedef {{comment: string, source?: string, expected_revision: string, overwrite: boolean}} Fitting The
 *   fields of the request that fit the preview. They must take precedence over the caller's own.
 */

/**
 * @typedef {object} Change
 * @property {string} title
 * @property {import("./rebase.js").Request} request the request for /v1/config:diff
 * @property {Diff} diff its response without the forecast
 * @property {string} [action] the label of the button; without it, the dialog can only be closed
 * @property {(fields: Fitting, send: Sender) => Promise<Result | string>} apply
 * @property {(values: Values, send: Sender) => Promise<Element | void>} [check] may object before apply
 * @property {() => Promise<Partial<Change>>} [redraft] writes the change again for the current revision.
 *   Without it, the texts are merged
 * @property {unknown} [note] is shown below the verdict
 * @property {string} [current] the text in force, for a preview that shows the changed lines
 * @property {boolean} [grave] is set for a deletion
 */

/**
 * preview shows the effects of a change in a dialog, and returns whether the change was applied. If another
 * revision comes first, it shows a fresh preview of the same change.
 * @param {Change} change
 * @returns {Promise<boolean>}
 */
export function preview(change, comment = "", refreshed = false) {
  const { request, diff } = change;
  /** @type {Promise<boolean> | undefined} */
  let next;
  /** @type {import("./dialog.js").Act} */
  const act = async (values, send) => {
    const objection = await change.check?.(values, send);
    if (objection) return objection;
    const guards = { expected_revision: diff.revision, overwrite: diff.overwritten.length > 0 };
    try {
      return await change.apply({ comment: values.comment, source: request.source, ...guards }, send);
    } catch (e) {
      if (!isOvertaken(e) || send.signal.aborted) throw e;
      const fresh = await renewed(change);
      if (!fresh) return "The configuration already contains this change.";
      const current = change.current == null ? undefined : await currentText(partOf(fresh.diff ?? diff));
      send.signal.throwIfAborted();
      return async () => {
        next = preview({ ...change, ...fresh, current }, values.comment, true);
        await next;
        return true; // This preview is outdated, so it must not return.
      };
    }
  };
  const notice =
    refreshed &&
    el("p.warn", { role: "alert" },
      `Nothing was applied, because revision ` +
        `${diff.revision} came first. This is a fresh preview: check it, and confirm again.`);
  return show({ ...change, note: [notice, change.note] }, act, comment).then((done) => next ?? done);
}

/** @type {(e: unknown) => boolean} */
const isOvertaken = (e) =>
  e instanceof Refused &&
  e.details.some((d) => d.violations?.some((/** @type {{type: string}} */ v) => v.type === "REVISION"));

/**
 * show shows one preview, and returns whether act has succeeded.
 * @param {Change} change
 * @param {import("./dialog.js").Act} act
 * @param {string} comment
 * @returns {Promise<boolean>}
 */
function show({ title, request, diff, action, note, current, grave }, act, comment) {
  const closed = new AbortController();
  const lines = current != null && changedLines(current, request.source ?? "");
  const verdict = el("div", { role: "status" });
  const [warned, lost] = [el("div", {}, warnings(diff)), el("div", {})];
  let harms = false;
  const { place: clients, done } = rehearsal(request, diff, closed.signal,
    (/** @type {Diff} */ whole, /** @type {Rehearsal} */ played) => {
      harms = judge(verdict, whole, played);
      fill(warned, warnings(whole));
      fill(lost, stranded(whole));
    },
  );
  judge(verdict, diff);
  /** @type {import("./dialog.js").Act} */
  const informed = async (values, send) => {
    const shown = harms;
    await done;
    send.signal.throwIfAborted();
    if (harms && !shown)
      throw new Error(
        "The check of the clients has just finished, and clients may lose their addresses. Read the " +
          "result, and confirm again.");
    return act(values, send);
  };
  return ask(title,
    el("div.preview", {}, verdict, note,
      action && field("comment", { maxlength: 200, value: comment }, "Comment"),
      undone(diff),
      warned,
      clients,
      lost,
      changes(diff),
      lines && [el("h2", {}, "In the text", partOf(diff) !== mainPart && ` of part ${partOf(diff)}`), lines],
      el("p", {},
        manual("operations/configuration.md#which-clients-would-notice", "How to read this preview"))),
    action,
    informed,
    grave,
    true,
  ).finally(() => closed.abort());
}

/**
 * judge writes the verdict, and reports whether clients may lose addresses. The verdict is green only after
 * every known client on the changed links was played, and no client would notice the change.
 * @param {HTMLElement} verdict
 * @param {Diff} diff
 * @param {Rehearsal} [played]
 */
function judge(verdict, diff, played) {
  const lost = Number(diff.stranded_count);
  const incomplete = Boolean(
    played?.failure || played?.not_played?.some((n) => ["time_limit", "address_at_risk"].includes(n.reason)));
  const unsure = incomplete || Boolean(played?.missing_nodes.length);
  const refused =
    played?.groups
      .filter((g) => g.what === "address" && !g.after)
      .reduce((n, g) => n + Number(g.client_count), 0) ?? 0;
  const harm = [
    refused > lost
      ? `${many(refused, "client")} would get no address`
      : lost > 1
        ? `${count(lost)} addresses would be taken from their clients`
        : lost && "1 client would lose its address",
    ...(diff.conflicts ?? []),
    diff.overwritten.some((o) => o.outside_file) && "reservations outside the file would lose their effect",
    byOthers(diff).length && `${many(byOthers(diff).length, "change")} by other users would be undone`,
  ].filter(Boolean);
  const doubt =
    diff.warnings.length > 0 ||
    unsure ||
    Boolean(played?.not_played?.length) ||
    Number(played?.affected_count) > 0;
  verdict.className = "verdict " + (harm.length ? "is-bad" : doubt ? "is-warn" : played ? "is-good" : "");
  const size = !diff.changes.length
    ? "No errors, and no changes"
    : many(diff.changes.length, "change") +
      (diff.warnings.length ? ` with ${many(diff.warnings.length, "warning")}` : "");
  fill(verdict,
    el("strong", {}, [size, harm.join(", and ")].filter(Boolean).join(": ") + "."),
    diff.changes.length > 0 && [
      el("p", {},
        played
          ? played.summary || (!unsure && "No client was compared.")
          : "Checking which clients would notice…"),
      unsure && el("p", {}, "Not all clients could be checked."),
    ],
  );
  return lost > 0 || incomplete;
}

/** @param {Diff} diff */
const byOthers = (diff) => diff.overwritten.filter((o) => !o.outside_file);

/** @param {Diff} diff */
const undone = (diff) =>
  byOthers(diff).length > 0 && [
    el("h2.bad", {},
      Number(diff.base_revision)
        ? `Changes by other users since revision ${diff.base_revision}`
        : "Changes by other users; this text is not based on a known revision"),
    table("Changes that would be undone",
      ["Where", "Effect of your change", "Undoes"],
      byOthers(diff).map((o) => [
        o.path,
        o.text.startsWith(o.kind) ? `would be ${o.text}` : o.text,
        Number(o.revision)
          ? ["the change by ", person(o.author) || "an unknown user", ` in revision ${o.revision}`]
          : "a change by an unknown user",
      ]),
    ),
  ];

/** @param {Diff} diff */
const warnings = (diff) =>
  diff.warnings.length > 0 && [
    el("h2.warn", {}, "Warnings"),
    el("ul", {},
      diff.warnings.map((w) => el("li", {}, w))),
  ];

/** @param {Diff} diff */
const stranded = ({ stranded: list, stranded_count: total }) =>
  list.length > 0 && [
    el("h2.bad", {}, "Clients that would lose their address"),
    table("Addresses that clients would lose",
      ["Address", "Client", "Reason"],
      list.map(({ lease, reason }) => [
        el("a.mono", { href: pageOf(lease.address) }, lease.address),
        lease.device_name || lease.hardware_address,
        reason,
      ]),
      "",
      { size: 10, summary: () => list.length < Number(total) && `only the first of ${count(total)} leases` },
    ),
  ];

/** @type {Record<string, string>} */
const colours = { added: "good", removed: "bad", changed: "warn" };

/** @param {Diff} diff */
const changes = (diff) =>
  diff.changes.length > 0 && [
    el("h2", {}, Number(diff.revision) ? `Compared with revision ${diff.revision}` : "New configuration"),
    table("Changes",
      ["Change", "Where", "Details"],
      diff.changes.map((c) => [
        el("span", { class: colours[c.kind] }, c.kind),
        c.path,
        c.text !== c.kind && c.text,
      ]),
      "",
      { size: 20 }),
  ];
