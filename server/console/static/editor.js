// The editor of the configuration. It is a real textarea with invisible letters, so undo, selection and
// screen readers work as usual. The line numbers and the highlighted text are drawn behind it, and only for
// the lines in view, so the size of the file hardly matters.
import { el } from "./dom.js";
import { scanner } from "./yaml.js";

/**
 * @typedef {{line: number, column: number, path: string, text: string}} Problem A ConfigProblem of the API.
 */

const context = 60; // lines above the view that are scanned, to find a block or a bracket that is still open

/**
 * newEditor returns an editor. It calls written with the text after each edit.
 * @param {(text: string) => void} written
 */
export function newEditor(written) {
  const numbers = el("div.numbers", { "aria-hidden": "true" });
  const code = el("div", {});
  const area = el("textarea", {
    "aria-label": "Configuration",
    spellcheck: "false",
    wrap: "off",
    autocapitalize: "off",
    autocomplete: "off",
    autocorrect: "off",
  });
  const element = el("div.editor", {}, numbers,
    el("div.sheet", {}, el("div.code", { "aria-hidden": "true" }, code), area));
  let lines = [""];
  /** @type {Problem[]} */
  let marked = [];
  const lineHeight = () => parseFloat(getComputedStyle(area).lineHeight);

  const draw = () => {
    if (!area.isConnected) return;
    // This comes first, because it resizes the textarea.
    numbers.style.setProperty("--digits", String(Math.max(3, String(lines.length).length)));
    const height = lineHeight();
    const first = Math.max(0, Math.floor(area.scrollTop / height) - 1);
    const [top, left] = [`${first * height - area.scrollTop}px`, `${area.scrollLeft}px`];
    const scan = scanner();
    lines.slice(Math.max(0, first - context), first).forEach(scan);
    const shown = lines.slice(first, first + Math.ceil(area.clientHeight / height) + 2);
    const wrong = new Set(marked.map((p) => p.line - 1 - first));
    numbers.replaceChildren(
      el("div", {},
        shown.map((_, i) => el(wrong.has(i) ? "div.marked" : "div", {}, first + i + 1))));
    code.replaceChildren(
      ...shown.map((line, i) =>
        el(
          wrong.has(i) ? "div.marked" : "div",
          {},
          scan(line).map(([kind, text]) => (kind ? el("span", { class: "yaml-" + kind }, text) : text)))));
    // A property of a common parent would restyle the whole textarea.
    for (const layer of [numbers, code]) layer.style.setProperty("--top", top);
    code.style.setProperty("--left", left);
  };
  /** @param {Problem[]} problems */
  const mark = (problems) => {
    marked = problems;
    area.ariaInvalid = problems.length ? "true" : null;
    draw();
  };
  area.addEventListener("input", () => {
    const [text, before] = [area.value, lines];
    lines = text.split("\n");
    mark(marked.length ? moved(marked, before, lines) : marked);
    written(text);
  });
  area.addEventListener("scroll", draw);
  new ResizeObserver(draw).observe(area);

  return {
    element,
    text: () => area.value,
    /** @param {boolean} locked */
    lock(locked) {
      area.readOnly = locked;
    },
    /** @param {string} text */
    set(text) {
      area.value = text;
      lines = area.value.split("\n");
      mark([]);
    },
    /**
     * mark marks the lines of the problems. A mark moves with its line, and disappears when the line is
     * edited.
     */
    mark,
    /**
     * go puts the cursor on a problem, and scrolls its line into view.
     * @param {{line: number, column: number}} problem
     */
    go({ line, column }) {
      const at =
        lines.slice(0, line - 1).reduce((n, l) => n + l.length + 1, 0) +
        [...(lines[line - 1] ?? "")].slice(0, column - 1).join("").length;
      area.setSelectionRange(at, at);
      area.focus();
      area.scrollTop = (line - 5) * lineHeight();
    },
  };
}

/**
 * moved updates the lines of the problems after an edit, and returns the problems whose lines are unchanged.
 * @param {Problem[]} problems
 * @param {string[]} before
 * @param {string[]} after
 */
function moved(problems, before, after) {
  const common = Math.min(before.length, after.length);
  let [above, below] = [0, 0];
  while (above < common && before[above] === after[above]) above++;
  while (below < common - above && before.at(-1 - below) === after.at(-1 - below)) below++;
  const kept = problems.filter((p) => p.line <= above || p.line > before.length - below);
  for (const p of kept) if (p.line > above) p.line += after.length - before.length;
  return kept;
}
