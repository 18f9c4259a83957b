// The values that a form has shown, which tell what its user has changed, and what somebody else has changed
// in the meantime.
import { Refused } from "./api.js";

/** @typedef {Record<string, string>} Values The data of a form. */

/** @type {(a: string | undefined, b: string | undefined) => boolean} */
const same = (a = "", b = "") => a.replaceAll("\r", "").trim() === b.replaceAll("\r", "").trim();

/**
 * changedFields returns the names of the fields that differ. A missing field is empty.
 * @param {Values} before
 * @param {Values} values
 */
export const changedFields = (before, values) =>
  Object.keys({ ...before, ...values }).filter((name) => !same(before[name], values[name]));

/**
 * refuseConflicts throws an error if the user has changed a field that somebody else has changed to another
 * value. It enters the other values into before, so the user is told once, and can then replace them.
 * @param {Values} before the values that the user has seen
 * @param {Values} values the user's input
 * @param {Values} now the current values
 */
export function refuseConflicts(before, values, now) {
  const conflicts = changedFields(before, values).filter(
    (name) => !same(before[name], now[name]) && !same(values[name], now[name]));
  if (!conflicts.length) return;
  const violations = conflicts.map((field) => {
    const what = field.replace("options.", "option ").replaceAll("_", " ");
    const theirs = now[field] ? `changed ${what} to “${now[field]}”` : `removed ${what}`;
    return {
      field,
      description:
        `Somebody else has ${theirs} in the meantime. To replace that with your input, press ` +
        `Preview again.`,
    };
  });
  for (const name of conflicts) before[name] = now[name] ?? "";
  throw new Refused(0, {
    message: "Somebody else has changed the same field.",
    details: [{ field_violations: violations }],
  });
}
