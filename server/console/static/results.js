// The results of actions, which stay in view at the bottom of the page.
import { run, Sender } from "./action.js";
import { el, isFocusLost } from "./dom.js";

/**
 * @typedef {object} Result
 * @property {unknown} words
 * @property {"done" | "problem" | "pending"} [kind]
 * @property {(send: Sender) => Promise<string>} [undo]
 */

const quick = 400; // ms for which an action runs without a sign

const area = () => /** @type {HTMLElement} */ (document.querySelector("#results"));

/** clearResults removes all results, except those of actions that are still running. */
export function clearResults() {
  for (const line of area().querySelectorAll(":scope > :not(.pending)")) line.remove();
}

/** clearSecrets removes the results that show a secret. */
export function clearSecrets() {
  for (const line of area().querySelectorAll(":scope > :has(pre.command)")) line.remove();
}

/**
 * report shows a result, and returns its element.
 * @param {Result | string} result
 */
export function report(result) {
  const { words, kind = "done", undo } = typeof result === "string" ? { words: result } : result;
  const close = () => {
    line.remove();
    document.querySelector("main")?.focus({ preventScroll: true });
  };
  const revert = () => {
    line.remove();
    if (undo) perform("Undoing the change…", undo);
  };
  area().querySelector("#done")?.removeAttribute("id");
  const line = el(
    "div." + kind,
    { id: "done", role: kind === "problem" ? "alert" : "status", tabindex: -1 },
    el("div", {}, words, undo && [" ", el("button.plain", { onclick: revert }, "Undo")]),
    el("button.plain", { onclick: close, "aria-label": "Dismiss this message" }, "✕"));
  area().append(line);
  // The row that had the focus may be gone.
  if ((undo && !document.querySelector("dialog")) || isFocusLost()) line.focus({ preventScroll: true });
  return line;
}

/** @param {Error} error */
export const reportError = (error) => report({ words: error.message, kind: "problem" });

/** @type {Set<string>} */
const running = new Set();

/**
 * perform runs an action that needs no dialog, or that prepares one, and shows its result. doing describes
 * the action while it runs, and a double click runs it once. act may return the function that opens the
 * dialog, which is not called if the user has left the page.
 * @param {string} doing
 * @param {(send: Sender) => Promise<Result | string | void | (() => unknown)>} act
 */
export async function perform(doing, act) {
  if (running.has(doing)) return;
  running.add(doing);
  const page = location.hash.split("?")[0];
  /** @type {Element | undefined} */
  let sign;
  const timer = setTimeout(() => {
    sign = report({ words: doing, kind: "pending" });
  }, quick);
  clearResults();
  const { value, error } = await run(act, new Sender());
  clearTimeout(timer);
  sign?.remove();
  running.delete(doing);
  if (error) reportError(error);
  else if (typeof value !== "function") value && report(value);
  else if (page === location.hash.split("?")[0]) await value();
}

/**
 * secret returns the elements that show a secret text once, with a button that copies it.
 * @type {(text: string, caution: string) => HTMLElement[]}
 */
export function secret(text, caution) {
  const shown = el("pre.command", {}, text);
  const copy = el("button", {}, "Copy");
  copy.onclick = () =>
    navigator.clipboard.writeText(text).then(
      () => copy.replaceChildren("Copied"),
      () => getSelection()?.selectAllChildren(shown));
  return [shown, el("div.row", {}, copy, el("span.faint", {}, caution))];
}
