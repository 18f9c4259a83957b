// Moves a change of the configuration to the current revision, so that it keeps what others have changed
// meanwhile (design/admin.md#concurrent-edits-in-forms).
import { consult, get, Refused } from "./api.js";
import { merge } from "./merge.js";
import { partOf } from "./parts.js";

/** @typedef {import("./preview.js").Change} Change */
/** @typedef {import("./preview.js").Diff} Diff */
/**
 * @typedef {{source?: string, name?: string, expected_revision?: string, rollback_revision?: string,
 *   rollback_part?: string, interactive?: boolean}} Request
 *   A DiffConfigRequest of the API.
 */

const heading = /^# Revision \d+ of the configuration.*\n/;

/** @type {(request: Request) => Promise<Diff>} */
export const compared = (request) => consult("/v1/config:diff", { ...request, changes_only: true });

/** @type {(part: string, revision: string) => Promise<{revision: string, source: string}>} */
const stored = async (part, revision) => (await get("/v1/config", { part, revision })).revision;

/**
 * rebased returns the request and its diff for a change that was written for the revision base. If the texts
 * cannot be merged, or the change is a rollback, the request stays the same, and the diff lists what it would
 * undo.
 * @param {{request: Request, diff: Diff}} plain the change, compared with the current revision
 * @param {string} base
 * @returns {Promise<{request: Request, diff: Diff}>}
 */
export async function rebased(plain, base) {
  const { request } = plain;
  if (!request.source) return plain;
  try {
    const part = partOf(plain.diff);
    const texts = await Promise.all([stored(part, base), stored(part, plain.diff.revision)]);
    const [old, theirs] = texts.map((r) => r.source.replace(heading, ""));
    // The text keeps its heading, so that the node still reports the fields that both have changed.
    const first = request.source.match(heading)?.[0] ?? "";
    const merged = { ...request, source: first + merge(old, request.source.slice(first.length), theirs) };
    const diff = await compared(merged);
    const intended = new Set(plain.diff.changes.map((c) => c.path));
    const fits = diff.revision === plain.diff.revision && diff.changes.every((c) => intended.has(c.path));
    return fits ? { request: merged, diff } : plain;
  } catch (e) {
    // The merged text is invalid, or the base is no longer kept.
    if (e instanceof Refused && [400, 404].includes(e.status)) return plain;
    throw e;
  }
}

/**
 * renewed returns the fields of a change that differ after another revision has come first. It returns
 * nothing if the configuration already contains the change, for example because the first answer was lost.
 * @param {Pick<Change, "request" | "diff" | "redraft">} change
 * @returns {Promise<Partial<Change> | undefined>}
 */
export async function renewed({ request, diff, redraft }) {
  const now = await compared(request);
  if (diff.changes.length && !now.changes.length) return undefined;
  return redraft?.() ?? rebased({ request, diff: now }, diff.revision);
}
