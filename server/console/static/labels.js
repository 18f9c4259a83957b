// The labels of a reservation as one line of text: rack=b12, place="hall, row=2".
import { wrong } from "./api.js";

const inQuotes = String.raw`"(?:[^"\\]|\\.)*"`;
const separator = String.raw`[,;](?=\s*(?:${inQuotes}\s*|[^,;]*)=)`;
const label = new RegExp(
  String.raw`[\s,;]*(${inQuotes}|[^=,]*?)\s*=\s*(${inQuotes}|.*?)\s*(?:${separator}|[,;]?\s*$)`,
  "gsy");
const wholeInQuotes = new RegExp(`^${inQuotes}$`, "s");

/** @type {(text: string) => string} */
const quoted = (text) => (/[,;="]|^\s|\s$/.test(text) ? `"${text.replace(/["\\]/g, "\\$&")}"` : text);

/** @type {(text: string) => string} */
const unquoted = (text) => (wholeInQuotes.test(text) ? text.slice(1, -1).replace(/\\(["\\])/g, "$1") : text);

/** @type {(r: {labels?: Record<string, string>}) => string} */
export const labelsOf = (r) =>
  Object.entries(r.labels ?? {})
    .map((pair) => pair.map(quoted).join("="))
    .join(", ");

/**
 * labeled parses the format of labelsOf. Outside quotes, a comma or a semicolon starts a new label only if
 * key= follows, so "floor=2, left" is one label.
 * @param {string} text
 * @returns {Record<string, string>}
 */
export function labeled(text) {
  const labels = new Map();
  let rest = text;
  for (const [whole, written, value] of text.matchAll(label)) {
    const key = unquoted(written);
    if (!key) break;
    if (labels.has(key)) throw wrong("labels", `The label “${key}” is listed twice: remove one.`);
    rest = rest.slice(whole.length);
    if (value.includes("=") && !wholeInQuotes.test(value) && /^\S/.test(rest)) {
      throw wrong("labels", `It is unclear where the label “${key}” ends: put its value in double quotes.`);
    }
    labels.set(key, unquoted(value));
  }
  if (rest.trim()) throw wrong("labels", `“${rest.trim()}” is not a label: use the form rack=b12.`);
  return Object.fromEntries(labels);
}
