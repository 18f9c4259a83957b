// The lines of the configuration's text that a change adds and removes.
import { get, orEmpty } from "./api.js";
import { el } from "./dom.js";

/**
 * currentText returns the text of a part that is in force, or no text if there is none.
 * @param {string} part
 * @returns {Promise<string>}
 */
export async function currentText(part) {
  const { revision } = await orEmpty(get("/v1/config", { part }));
  return revision?.source ?? "";
}

/**
 * changedLines shows the lines that differ between two texts, with one line of context above. It ignores the
 * comment in the first line that names the revision.
 * @type {(before: string, after: string) => HTMLElement}
 */
export function changedLines(before, after) {
  const [old, now] = [before, after].map((text) => text.replace(/^# Revision .*\n/, "").split("\n"));
  const common = Math.min(old.length, now.length);
  let first = 0;
  while (first < common && old[first] === now[first]) first++;
  let last = 0;
  while (last < common - first && old.at(-1 - last) === now.at(-1 - last)) last++;
  /** @type {(mark: string, kind: string, list: string[]) => HTMLElement[]} */
  const lines = (mark, kind, list) =>
    list.slice(first, list.length - last).map((line) => el(kind, {}, `${mark} ${line}\n`));
  return el("pre.changed",
    { tabindex: 0, "aria-label": "Changed lines of the configuration" },
    first > 0 && `  ${now[first - 1]}\n`,
    lines("-", "del", old),
    lines("+", "ins", now));
}
