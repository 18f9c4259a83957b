// The table that all pages use: sorting, a filter, pages, totals and export as CSV.
import { count, download, el, fill, many, problem } from "./dom.js";

const few = 5; // maximum number of rows for which a table has no filter
const titleOf = (column) => column.replace(/^[#=-]+/, "");
const classOf = (column) => [...column.slice(0, column.length - titleOf(column).length)].map((c) => ({ "#": "number", "-": "wide", "=": "desk" })[c])
  .concat(titleOf(column) ? [] : "last").join(" ");

// The newest table of each caption, with its order and filter. A table inherits both if it replaces a table that is still shown.
const newest = new Map();

/**
 * table creates a table, which is shown as a list of cards on a phone. columns holds the titles: "#title" is a numeric column, "-title" is hidden on
 * phones, and "=title" is also hidden on tablets. A column without a title holds actions. Rows are sorted and filtered by the text of their cells, or
 * sorted by the number in a cell's attribute data-sort. The table's method update replaces the rows. The options are:
 *
 *   noun     the name of a row in the totals. A table with a noun always shows its totals
 *   cellsOf  a function that creates the cells of a row. rows then holds items, such as leases
 *   csv      a function that returns the columns for exporting some items, as functions of an item by heading. Default: the text of the cells
 *   summary  a function that describes the items which pass the filter
 *   filter   false if the page has its own search form, or else the filter's placeholder
 *   words    a function that returns more text of an item for the filter
 *   rest     a function that fetches the rows which follow rows. It runs before the table is sorted, filtered, counted or exported
 *   size     the number of rows per page
 *
 * @returns {HTMLDivElement & {update(rows: any[]): void}}
 */
export function table(caption, columns, rows, none = "Nothing here.", options = {}) {
  const before = newest.get(caption);
  const view = before?.element.isConnected ? { ...before.view } : { column: -1, descending: false, text: "" };
  const source = inBrowser(columns, rows, options);
  const { element, draw } = frame(caption, columns, none, view, source, options);
  newest.set(caption, { element, view });
  element.update = (now) => {
    source.replace(now);
    draw();
  };
  draw();
  return element;
}

/**
 * remoteTable creates a table whose rows the node sorts and counts, because there may be too many for a browser. source has the properties of
 * inBrowser's result. view holds the initial order, and sorted is called with each new order.
 */
export async function remoteTable(caption, columns, none, source, view, sorted) {
  const { element, draw } = frame(caption, columns, none, view, source, { noun: source.noun, filter: false, sorted });
  element.reload = draw;
  await draw(true);
  return element;
}

/** dense makes a phone show each row of a table as its name with one line below it. It returns the table. */
export function dense(shown) {
  shown.classList.add("dense");
  return shown;
}

/** inBrowser returns the source of a table whose rows are sorted and filtered here. */
function inBrowser(columns, items, { cellsOf = (cells) => cells, csv, summary, words = () => "", rest, size = 100 }) {
  const known = new WeakMap(); // The cells, texts and keys of a row are created when they are first needed.
  const rowOf = (item) => known.get(item) ?? known.set(item, { item, cells: cellsOf(item), keys: [] }).get(item);
  const selected = ({ column, descending, text }) => {
    const wanted = text.toLowerCase().split(/\s+/).filter(Boolean);
    const found = !wanted.length ? items : items.filter((item) => {
      const row = rowOf(item);
      row.text ??= [textOf(row.cells.map((c) => [c, " "])), words(item)].join(" ").toLowerCase().replaceAll("\u202f", "");
      return wanted.every((w) => row.text.includes(w));
    });
    if (column < 0) return found;
    const keyed = found.map(rowOf).map((row) => [row.keys[column] ??= keyOf(row.cells[column], columns[column]), row.item]);
    return keyed.sort(([a], [b]) => (a === "") - (b === "") || (descending ? compare(b, a) : compare(a, b))).map(([, item]) => item);
  };
  let loading;
  const complete = async () => {
    if (!rest) return;
    const others = await (loading ??= rest().finally(() => { loading = null; }));
    if (rest) [items, rest] = [items.concat(others), null];
  };
  const slice = (view, number) => {
    const found = selected(view);
    const first = Math.min(number, Math.max(0, Math.ceil(found.length / size) - 1)) * size;
    return { rows: found.slice(first, first + size).map((item) => rowOf(item).cells), number: first / size, first, total: found.length,
      all: items.length, more: first + size < found.length || Boolean(rest), complete: rest && complete, summary: !rest && summary?.(found) };
  };
  return {
    sortable: (i) => titleOf(columns[i]) !== "",
    replace(now) { items = now; },
    /** page returns one page, or a promise of it. */
    page: (view, number) => (rest && (view.column >= 0 || view.text || (number + 1) * size > items.length)
      ? complete().then(() => slice(view, number)) : slice(view, number)),
    /** lines returns the headings and all rows for the export. */
    async lines(view) {
      await complete();
      const found = selected(view);
      const given = csv?.(found);
      if (given) return [Object.keys(given), ...found.map((item) => Object.values(given).map((value) => value(item)))];
      const titled = (cells) => cells.filter((_, i) => titleOf(columns[i]));
      return [titled(columns).map(titleOf), ...found.map((item) => titled(rowOf(item).cells).map((c) => tidy(textOf(c))))];
    },
  };
}

/** frame creates the elements of a table, and returns them with the function that draws the current page. */
function frame(caption, columns, none, view, source, { noun, filter = "Filter", sorted }) {
  let number = 0;
  let latest = 0;
  const turn = (to) => {
    number = to;
    return draw();
  };
  const heads = columns.map((c, i) => el("th", { scope: "col", role: "columnheader", class: classOf(c) }, !source.sortable(i) ? titleOf(c) || el("span.unseen", {}, "Actions")
    : el("button", { type: "button", onclick: () => { // The third click restores the original order.
      Object.assign(view, view.column !== i ? { column: i, descending: false } : view.descending ? { column: -1, descending: false } : { descending: true });
      sorted?.(view);
      turn(0);
    } }, titleOf(c))));
  const body = el("tbody", { role: "rowgroup" });
  // The ARIA roles keep it a table for screen readers when it is shown as cards.
  const grid = el("table", { role: "table", "aria-label": caption }, el("thead", { role: "rowgroup" }, el("tr", { role: "row" }, heads)), body);
  const empty = el("p.empty", {});
  const trouble = el("div", {});
  const totals = el("span.totals", { role: "status" });
  const input = filter && el("input", { type: "search", value: view.text, placeholder: filter, "aria-label": `Filter: ${caption}`, autocomplete: "off",
    onkeydown: (event) => event.key === "Enter" && event.preventDefault(), // Enter would confirm a dialog.
    oninput: () => {
      view.text = input.value;
      turn(0);
    } });
  const busy = async (button, act) => {
    if (button.ariaBusy) return;
    button.ariaBusy = "true";
    await act().catch((e) => fill(trouble, problem(e)));
    button.ariaBusy = null;
  };
  const counter = el("button.plain", { type: "button", hidden: true }, "Count all");
  const save = el("button.export", { type: "button", "aria-label": `Export CSV: ${caption}`,
    onclick: () => busy(save, async () => saveCSV(caption, await source.lines(view))) }, "Export CSV");
  const tools = el("div.tools", {}, input, totals, counter, save);
  const range = el("span", {});
  const step = (title, by) => el("button", { type: "button", onclick: async ({ currentTarget }) => {
    if (currentTarget.ariaDisabled === "true" || element.ariaBusy) return;
    await turn(number + by);
    if (element.getBoundingClientRect().top < 0) element.scrollIntoView();
  } }, title);
  const [previous, next] = [step("Previous", -1), step("Next", 1)];
  const pager = el("div.pager", {}, range, previous, next);
  const scroll = el("div.scroll", { tabindex: 0, role: "region", "aria-label": caption }, grid, empty);
  const element = el("div.table", {}, tools, trouble, scroll, pager);

  const drawn = new WeakMap();
  const rowOf = (cells) => drawn.get(cells) ?? drawn.set(cells, el("tr", { role: "row" }, cells.map((c, i) =>
    el("td", { role: "cell", class: classOf(columns[i]), "data-title": titleOf(columns[i]) }, c)))).get(cells);
  const show = (page) => {
    const { rows, first, total, all = total, more, complete, summary } = page;
    number = page.number;
    heads.forEach((th, i) => { th.ariaSort = i !== view.column ? null : view.descending ? "descending" : "ascending"; });
    const lines = rows.map(rowOf);
    if (lines.length !== body.children.length || lines.some((tr, i) => tr !== body.children[i])) fill(body, lines);
    fill(trouble);
    [grid.hidden, empty.hidden, scroll.tabIndex] = [!rows.length, rows.length > 0, rows.length ? 0 : -1];
    empty.textContent = rows.length ? "" : all ? "No row matches the filter." : none;
    tools.hidden = all <= (noun ? 0 : few) && !view.text;
    const words = [(total < all ? `${count(total)} of ` : "") + many(all, noun ?? "row") + (complete ? ", and more" : ""), summary].filter(Boolean).join(" · ");
    if (totals.textContent !== words) totals.textContent = words;
    counter.hidden = !complete;
    counter.onclick = () => busy(counter, () => complete().then(() => draw()));
    pager.hidden = !first && !more;
    range.textContent = `${count(first + 1)}–${count(first + rows.length)}` + (complete ? "" : ` of ${count(total)}`);
    [previous.ariaDisabled, next.ariaDisabled] = [String(!first), String(!more)]; // Disabled buttons would lose the focus.
  };
  const draw = async (throws = false) => {
    const mine = ++latest;
    try {
      let page = source.page(view, number);
      if (page instanceof Promise) {
        element.ariaBusy = "true";
        page = await page;
      }
      if (mine === latest) show(page);
    } catch (e) {
      if (throws) throw e;
      if (mine === latest) fill(trouble, problem(e));
    }
    if (mine === latest) element.ariaBusy = null;
  };
  return { element, draw };
}

/** textOf returns the text of a cell. Blocks are separated by a space. */
function textOf(cell) {
  if (cell == null || cell === false) return "";
  if (Array.isArray(cell)) return cell.map(textOf).join("");
  if (!(cell instanceof Element)) return cell instanceof Node ? cell.textContent : String(cell);
  if (cell.matches("button, summary")) return "";
  if (cell.matches("time.relative")) return cell.title;
  const text = textOf([...cell.childNodes]);
  return cell.matches("div, p, li") ? ` ${text} ` : text;
}

const tidy = (text) => text.replaceAll("\u202f", "").replace(/\s+/g, " ").trim();

/** keyOf returns the number or text by which a cell is sorted, or "" for a cell without a value. */
function keyOf(cell, column) {
  const given = [cell].flat(Infinity).find((c) => c?.dataset?.sort != null)?.dataset.sort;
  const text = given ?? tidy(textOf(cell));
  if (given != null || classOf(column).includes("number")) return Number.isNaN(parseFloat(text)) ? "" : parseFloat(text);
  return text === "–" ? "" : text.replace(/^[0-9a-f]*(:[0-9a-f]*){2,}/i, decimal);
}

/** decimal rewrites an IPv6 or hardware address so that it sorts by value, after IPv4 addresses. */
function decimal(address) {
  const [head, tail] = address.split("::").map((part) => part.split(":").filter(Boolean));
  const groups = tail ? [...head, ...Array(Math.max(0, 8 - head.length - tail.length)).fill("0"), ...tail] : head;
  return "999." + groups.map((g) => parseInt(g, 16)).join(".");
}

const collator = new Intl.Collator("en", { numeric: true });
const compare = (a, b) => (typeof a === "number" && typeof b === "number" ? a - b : collator.compare(a, b));

/**
 * saveCSV downloads lines as a CSV file (RFC 4180). The byte order mark makes Excel read the file as UTF-8. A value that a spreadsheet would run as a
 * formula gets an apostrophe, because clients choose their own names.
 */
function saveCSV(caption, lines) {
  const cell = (value) => {
    const text = String(value ?? "").replace(/^(?!-\d+$)[=+\-@\t\r]/, "'$&");
    return /[",;\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
  };
  download(caption.split(",")[0].toLowerCase().replace(/\W+/g, "-") + ".csv", "text/csv", ["\ufeff", ...lines.map((line) => line.map(cell).join(",") + "\r\n")]);
}
