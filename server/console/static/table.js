// The table that all pages use: sorting, a filter, pages, totals and export as CSV.
import { count, download, el, fill, many, problem } from "./dom.js";
import { keep } from "./refresh.js";
import { perform } from "./results.js";
import { remember } from "./search.js";
import { showRefusal } from "./view.js";

/**
 * @typedef {object} View What the user has chosen. The browser's history keeps it for the button Back.
 * @property {number} column the column by which the rows are sorted, or -1
 * @property {boolean} descending
 * @property {string} text the filter
 * @property {number} number the page, from 0
 * @property {string[]} tokens the page tokens of the API, by page
 */

/**
 * @typedef {object} Slice One page of a table.
 * @property {unknown[][]} rows
 * @property {number} first the index of the first row
 * @property {number} total the number of rows that pass the filter
 * @property {number} [all] the number of all rows
 * @property {boolean} more
 * @property {unknown} [summary]
 * @property {() => Promise<unknown>} [complete] loads the rows that total does not count yet
 */

/**
 * @typedef {object} Options
 * @property {string} [noun] the name of a row in the totals. A table with a noun always shows its totals
 * @property {(item: any) => unknown[]} [cellsOf] creates the cells of a row. rows then holds items
 * @property {(items: any[]) => Record<string, (item: any) => unknown>} [csv] returns the columns for the
 *   export, by heading. Default: the text of the cells
 * @property {(items: any[]) => string | false} [summary] describes the items that pass the filter
 * @property {string | false} [filter] the filter's placeholder; false if the page has a search form
 * @property {(item: any) => string} [words] returns more text of an item for the filter
 * @property {() => Promise<any[]>} [rest] fetches the rows that follow rows. It runs before the table is
 *   sorted, filtered, counted or exported
 * @property {number} [size] the number of rows per page
 */

/** @typedef {HTMLDivElement & {update(rows: any[]): void}} Table */

const few = 5; // maximum number of rows for which a table has no filter
/** @type {(column: string) => string} */
const titleOf = (column) => column.replace(/^[#=-]+/, "");
/** @type {(column: string) => string} */
const classOf = (column) =>
  [...column.slice(0, column.length - titleOf(column).length)]
    .map((c) => ({ "#": "number", "-": "wide", "=": "desk" })[c])
    .concat(titleOf(column) ? [] : "last")
    .join(" ");

/** @type {(caption: string) => View} */
const viewOf = (caption) => ({
  column: -1,
  descending: false,
  text: "",
  number: 0,
  tokens: [],
  ...history.state?.[caption],
});

/**
 * table creates a table, which is shown as a list of cards on a phone. columns holds the titles: "#title" is
 * a numeric column, "-title" is hidden on phones, and "=title" is also hidden on tablets. A column without a
 * title holds actions. Rows are sorted and filtered by the text of their cells, or sorted by the number in a
 * cell's attribute data-sort. The table's method update replaces the rows.
 * @type {(caption: string, columns: string[], rows: any[], none?: string, options?: Options) => Table}
 */
export function table(caption, columns, rows, none = "Nothing here.", options = {}) {
  const view = viewOf(caption);
  const source = inBrowser(columns, rows, view, options);
  const draw = () => {
    show(source.slice());
    if (!source.lacksRows()) return;
    element.ariaBusy = "true";
    source.complete().then(draw, complain);
  };
  const { element, show, complain } = frame(caption, columns, none, view, {
    ...options,
    draw,
    lines: source.lines,
  });
  const update = (/** @type {any[]} */ now) => {
    source.replace(now);
    draw();
  };
  draw();
  return Object.assign(element, { update });
}

/**
 * @typedef {object} Remote A list that the node sorts and counts, because it may be too long for a browser.
 * @property {string} noun
 * @property {string[]} fields the name of each column in order_by
 * @property {HTMLInputElement} order the hidden field of the search form that holds order_by
 * @property {(request: object, signal: AbortSignal) => Promise<any>} load gets the fields for order and page
 * @property {(answer: any) => Pick<Slice, "rows" | "total" | "summary">} sliceOf
 * @property {(request: object) => Promise<unknown[][]>} lines returns the headings and rows for the export
 * @property {(table: HTMLElement) => unknown} around returns the content of the place, with the table
 */

const remoteSize = 100;

/**
 * keepTable keeps place filled with one page of a remote list, until left is aborted.
 * @param {HTMLElement} place
 * @param {AbortSignal} left
 * @param {string} caption
 * @param {string[]} columns
 * @param {string} none
 * @param {Remote} remote
 */
export function keepTable(place, left, caption, columns, none, remote) {
  const { noun, fields, order } = remote;
  const [by, descending] = order.value.split(" ");
  const view = { ...viewOf(caption), column: fields.indexOf(by), descending: Boolean(descending) };
  const draw = () => {
    order.value = view.column < 0 ? "" : fields[view.column] + (view.descending ? " desc" : "");
    if (order.form) remember(order.form);
    element.ariaBusy = "true";
    renew();
  };
  const lines = () => remote.lines({ order_by: order.value });
  const { element, show } = frame(caption, columns, none, view, { noun, filter: false, draw, lines });
  const content = remote.around(dense(element));
  const load = (/** @type {AbortSignal} */ signal) =>
    remote.load({ order_by: order.value, page_size: remoteSize, page_token: view.tokens[view.number] },
      signal);
  const renew = keep(place, left, load,
    (answer) => {
      const slice = remote.sliceOf(answer);
      if (!slice.rows.length && view.number > 0) {
        view.number--;
        return draw();
      }
      view.tokens[view.number + 1] = answer.next_page_token;
      show({ ...slice, first: view.number * remoteSize, more: Boolean(answer.next_page_token) });
      if (!element.isConnected) fill(place, content);
    },
    { failed: showRefusal(place) });
}

/**
 * dense makes a phone show each row of a table as its name with one line below it. It returns the table.
 * @type {<T extends Element>(table: T) => T}
 */
export function dense(shown) {
  shown.classList.add("dense");
  return shown;
}

/**
 * inBrowser returns the source of a table whose rows are sorted and filtered here.
 * @param {string[]} columns
 * @param {any[]} items
 * @param {View} view
 * @param {Options} options
 */
function inBrowser(columns, items, view,
  { cellsOf = (cells) => cells, csv, summary, words = () => "", rest, size = 100 },
) {
  const known = new WeakMap(); // The cells, texts and keys of a row are created when they are first needed.
  /** @type {(item: any) => {item: any, cells: unknown[], keys: Key[], text?: string}} */
  const rowOf = (item) =>
    known.get(item) ?? known.set(item, { item, cells: cellsOf(item), keys: [] }).get(item);
  const selected = () => {
    const { column, descending, text } = view;
    const wanted = text.toLowerCase().split(/\s+/).filter(Boolean);
    const found = !wanted.length
      ? items
      : items.filter((item) => {
          const row = rowOf(item);
          row.text ??= [textOf(row.cells.map((c) => [c, " "])), words(item)]
            .join(" ")
            .toLowerCase()
            .replaceAll("\u202f", "");
          return wanted.every((w) => row.text?.includes(w));
        });
    if (column < 0) return found;
    /** @type {[Key, any][]} */
    const keyed = found
      .map(rowOf)
      .map((row) => [(row.keys[column] ??= keyOf(row.cells[column], columns[column])), row.item]);
    return keyed
      .sort(([a], [b]) => Number(a === "") - Number(b === "") || (descending ? compare(b, a) : compare(a, b)))
      .map(([, item]) => item);
  };
  /** @type {Promise<any[]> | null} */
  let loading;
  const complete = async () => {
    if (!rest) return;
    const others = await (loading ??= rest().finally(() => {
      loading = null;
    }));
    if (rest !== undefined) items = items.concat(others); // Another caller may have added them.
    rest = undefined;
  };
  const lacksRows = () =>
    Boolean(rest && (view.column >= 0 || view.text || (view.number + 1) * size > items.length));
  return {
    complete,
    lacksRows,
    replace(/** @type {any[]} */ now) {
      items = now;
    },
    /** @returns {Slice | undefined} nothing while rows are lacking */
    slice() {
      if (lacksRows()) return undefined;
      const found = selected();
      view.number = Math.min(view.number, Math.max(0, Math.ceil(found.length / size) - 1));
      const first = view.number * size;
      return {
        rows: found.slice(first, first + size).map((item) => rowOf(item).cells),
        first,
        total: found.length,
        all: items.length,
        more: first + size < found.length || Boolean(rest),
        complete: rest && complete,
        summary: !rest && summary?.(found),
      };
    },
    /** lines returns the headings and all rows for the export. */
    async lines() {
      await complete();
      const found = selected();
      const given = csv?.(found);
      if (given)
        return [Object.keys(given), ...found.map((item) => Object.values(given).map((value) => value(item)))];
      /** @type {<T>(cells: T[]) => T[]} */
      const titled = (cells) => cells.filter((_, i) => titleOf(columns[i]));
      return [
        titled(columns).map(titleOf),
        ...found.map((item) => titled(rowOf(item).cells).map((c) => tidy(textOf(c)))),
      ];
    },
  };
}

/**
 * frame creates the elements of a table, and returns them with the function that shows a page. It calls draw
 * after the user has changed view.
 * @param {string} caption
 * @param {string[]} columns
 * @param {string} none
 * @param {View} view
 * @param {Options & {draw: () => void, lines: () => Promise<unknown[][]>}} options
 */
function frame(caption, columns, none, view, { noun, filter = "Filter", draw, lines }) {
  const turn = (/** @type {number} */ to) => {
    view.number = to;
    if (element.closest("main")) history.replaceState({ ...history.state, [caption]: view }, "");
    draw();
  };
  const sort = (/** @type {number} */ column) => {
    // The third click restores the original order.
    const again = view.column === column;
    view.column = again && view.descending ? -1 : column;
    view.descending = again && !view.descending;
    turn(0);
  };
  const heads = columns.map((c, i) =>
    el("th",
      { scope: "col", role: "columnheader", class: classOf(c) },
      titleOf(c)
        ? el("button", { type: "button", onclick: () => sort(i) }, titleOf(c))
        : el("span.unseen", {}, "Actions")));
  const body = el("tbody", { role: "rowgroup" });
  // The ARIA roles keep it a table for screen readers when it is shown as cards.
  const grid = el("table", { role: "table", "aria-label": caption },
    el("thead", { role: "rowgroup" }, el("tr", { role: "row" }, heads)),
    body);
  const empty = el("p.empty", {});
  const trouble = el("div", {});
  const totals = el("span.totals", { role: "status" });
  const input = el("input", {
    type: "search",
    value: view.text,
    placeholder: filter,
    "aria-label": `Filter: ${caption}`,
    autocomplete: "off",
    // Enter would confirm a dialog.
    onkeydown: (/** @type {KeyboardEvent} */ event) => event.key === "Enter" && event.preventDefault(),
    oninput: () => {
      view.text = input.value;
      turn(0);
    },
  });
  const complain = (/** @type {Error} */ e) => {
    element.ariaBusy = null;
    fill(trouble, problem(e));
  };
  const counter = el("button.plain", { type: "button", hidden: true }, "Count all");
  const save = el("button.export",
    {
      type: "button",
      "aria-label": `Export CSV: ${caption}`,
      onclick: () => perform("Exporting the table…", async () => saveCSV(caption, await lines())),
    },
    "Export CSV");
  const tools = el("div.tools", {}, filter && input, totals, counter, save);
  const range = el("span", {});
  /** @type {(title: string, by: number) => HTMLElement} */
  const step = (title, by) => {
    const button = el("button", { type: "button" }, title);
    button.onclick = () => {
      if (button.ariaDisabled === "true" || element.ariaBusy) return;
      turn(view.number + by);
      if (element.getBoundingClientRect().top < 0) element.scrollIntoView();
    };
    return button;
  };
  const [previous, next] = [step("Previous", -1), step("Next", 1)];
  const pager = el("div.pager", {}, range, previous, next);
  const scroll = el("div.scroll", { tabindex: 0, role: "region", "aria-label": caption }, grid, empty);
  const element = el("div.table", {}, tools, trouble, scroll, pager);

  const drawn = new WeakMap();
  /** @type {(cells: unknown[]) => HTMLElement} */
  const rowOf = (cells) =>
    drawn.get(cells) ??
    drawn
      .set(cells,
        el("tr", { role: "row" },
          cells.map((c, i) =>
            el("td", { role: "cell", class: classOf(columns[i]), "data-title": titleOf(columns[i]) }, c))))
      .get(cells);
  const show = (/** @type {Slice | undefined} */ page) => {
    if (!page) return;
    const { rows, first, total, all = total, more, complete, summary } = page;
    element.ariaBusy = null;
    heads.forEach((th, i) => {
      th.ariaSort = i !== view.column ? null : view.descending ? "descending" : "ascending";
    });
    const shown = rows.map(rowOf);
    if (shown.length !== body.children.length || shown.some((tr, i) => tr !== body.children[i]))
      fill(body, shown);
    fill(trouble);
    [grid.hidden, empty.hidden, scroll.tabIndex] = [!rows.length, rows.length > 0, rows.length ? 0 : -1];
    empty.textContent = rows.length ? "" : all ? "No row matches the filter." : none;
    tools.hidden = all <= (noun ? 0 : few) && !view.text;
    const words = [
      (total < all ? `${count(total)} of ` : "") + many(all, noun ?? "row") + (complete ? ", and more" : ""),
      summary,
    ]
      .filter(Boolean)
      .join(" · ");
    if (totals.textContent !== words) totals.textContent = words;
    counter.hidden = !complete;
    counter.onclick = () => complete?.().then(draw, complain);
    pager.hidden = !first && !more;
    range.textContent =
      `${count(first + 1)}–${count(first + rows.length)}` + (complete ? "" : ` of ${count(total)}`);
    // Disabled buttons would lose the focus.
    [previous.ariaDisabled, next.ariaDisabled] = [String(!first), String(!more)];
  };
  return { element, show, complain };
}

/**
 * textOf returns the text of a cell. Blocks are separated by a space.
 * @type {(cell: unknown) => string}
 */
function textOf(cell) {
  if (cell == null || cell === false) return "";
  if (Array.isArray(cell)) return cell.map(textOf).join("");
  if (!(cell instanceof Element)) return cell instanceof Node ? (cell.textContent ?? "") : String(cell);
  if (cell.matches("button, summary")) return "";
  if (cell.matches("time.relative")) return cell.getAttribute("title") ?? "";
  const text = textOf([...cell.childNodes]);
  return cell.matches("div, p, li") ? ` ${text} ` : text;
}

/** @type {(text: string) => string} */
const tidy = (text) => text.replaceAll("\u202f", "").replace(/\s+/g, " ").trim();

/**
 * keyOf returns the number or text by which a cell is sorted, or "" for a cell without a value.
 * @type {(cell: any, column: string) => Key}
 */
function keyOf(cell, column) {
  const given = [cell].flat(Infinity).find((c) => c?.dataset?.sort != null)?.dataset.sort;
  const text = given ?? tidy(textOf(cell));
  if (given != null || classOf(column).includes("number"))
    return Number.isNaN(parseFloat(text)) ? "" : parseFloat(text);
  return text === "–" ? "" : text.replace(/^[0-9a-f]*(:[0-9a-f]*){2,}/i, decimal);
}

/**
 * decimal rewrites an IPv6 or hardware address so that it sorts by value, after IPv4 addresses.
 * @type {(address: string) => string}
 */
function decimal(address) {
  const [head, tail] = address.split("::").map((part) => part.split(":").filter(Boolean));
  const groups = tail
    ? [...head, ...Array(Math.max(0, 8 - head.length - tail.length)).fill("0"), ...tail]
    : head;
  return "999." + groups.map((g) => parseInt(g, 16)).join(".");
}

/** @typedef {string | number} Key */

const collator = new Intl.Collator("en", { numeric: true });
/** @type {(a: Key, b: Key) => number} */
const compare = (a, b) =>
  typeof a === "number" && typeof b === "number" ? a - b : collator.compare(String(a), String(b));

/**
 * saveCSV downloads lines as a CSV file (RFC 4180). The byte order mark makes Excel read the file as UTF-8. A
 * value that a spreadsheet would run as a formula gets an apostrophe, because clients choose their own names.
 * So does each part of a value that a spreadsheet splits off at a semicolon, a tab or a line break.
 * @type {(caption: string, lines: unknown[][]) => void}
 */
function saveCSV(caption, lines) {
  const cell = (/** @type {unknown} */ value) => {
    const text = String(value ?? "").replace(/(^(?!-\d+$)|[;\t\r\n])(?=[ "']*[=+\-@])/g, "$1'");
    return /[",;\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
  };
  download(caption.split(",")[0].toLowerCase().replace(/\W+/g, "-") + ".csv", "text/csv", [
    "\ufeff",
    ...lines.map((line) => line.map(cell).join(",") + "\r\n"),
  ]);
}
