// Times in the browser's time zone, also within the sentences of the node.

/**
 * when formats a time in the browser's time zone, optionally with seconds.
 * @type {(time?: string | number | Date | null, seconds?: boolean) => string}
 */
export function when(time, seconds = false) {
  if (!time) return "";
  const t = new Date(time);
  const pad = (/** @type {number} */ n) => String(n).padStart(2, "0");
  const day = `${t.getFullYear()}-${pad(t.getMonth() + 1)}-${pad(t.getDate())}`;
  return `${day} ${pad(t.getHours())}:${pad(t.getMinutes())}` + (seconds ? `:${pad(t.getSeconds())}` : "");
}

const timeInUTC = /(\d{4}-\d\d-\d\d) (\d\d:\d\d)(:\d\d)? UTC/g;

/**
 * localised rewrites the times in a sentence of the node.
 * @param {string} sentence
 */
export const localised = (sentence) =>
  sentence.replace(timeInUTC, (_, day, minute, second) =>
    when(`${day}T${minute}${second ?? ""}Z`, Boolean(second)));

/** The fields of the API that hold sentences. No form sends them back, so rewriting changes no data. */
const sentences = new Set([
  "address_loss",
  "advice",
  "description",
  "message",
  "notes",
  "reason",
  "remedy",
  "summary",
  "text",
  "trouble",
  "warnings",
  "why",
]);

/** The fields that hold the text of users, which must stay as it was typed. */
const typed = new Set(["block", "blocks", "diff", "labels", "mute", "mutes", "records"]);

/** @type {(value: any, name?: string) => any} */
function rewritten(value, name = "") {
  if (typed.has(name)) return value;
  if (typeof value === "string") return sentences.has(name) ? localised(value) : value;
  if (Array.isArray(value)) return value.map((item) => rewritten(item, name));
  if (!value || typeof value !== "object") return value;
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, rewritten(field, key)]));
}

/**
 * withLocalTimes parses an answer of the node, and rewrites the times in its sentences.
 * @type {(text: string, parse: (text: string) => any) => any}
 */
export const withLocalTimes = (text, parse) => (text.includes(" UTC") ? rewritten(parse(text)) : parse(text));
