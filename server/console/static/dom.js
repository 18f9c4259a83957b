// Helpers that create elements and format values. Strings are always inserted as text, never as markup.
import { when } from "./times.js";

/** @typedef {import("./api.js").Message} Message */

/**
 * el creates an element: el("a.mono", {href: "#/"}, "text", child). Attributes and children that are null or
 * false are omitted.
 * @type {<N extends string>(name: N, attributes?: Record<string, unknown>, ...children: unknown[]) =>
 *   (N extends `${infer T}.${string}` ? T : N) extends infer T extends keyof HTMLElementTagNameMap ?
 *   HTMLElementTagNameMap[T] : HTMLElement}
 */
export function el(name, attributes, ...children) {
  const [tag, ...classes] = name.split(".");
  const e = document.createElement(tag);
  if (classes.length) e.className = classes.join(" ");
  for (const [key, value] of Object.entries(attributes ?? {})) {
    if (key.startsWith("on")) e.addEventListener(key.slice(2), /** @type {EventListener} */ (value));
    else if (value === true) e.setAttribute(key, "");
    else if (value !== false && value != null) e.setAttribute(key, String(value));
  }
  e.append(...nodesOf(children));
  return /** @type {any} */ (e);
}

/** @type {(children: any[]) => (Node | string)[]} */
const nodesOf = (children) => children.flat(Infinity).filter((c) => c != null && c !== false && c !== "");

/**
 * svg creates an SVG element.
 * @type {<N extends keyof SVGElementTagNameMap>(name: N, attributes: Record<string, unknown>,
 *   ...children: (Node | string)[]) => SVGElementTagNameMap[N]}
 */
export function svg(name, attributes, ...children) {
  const e = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) e.setAttribute(key, String(value));
  e.append(...children);
  return e;
}

const reachable = "a[href], button, input, select, textarea, summary, [tabindex]";

/** @param {Element} e */
const nameOf = (e) =>
  [e.tagName, e.getAttribute("href") ?? e.ariaLabel ?? e.getAttribute("name") ?? e.textContent].join();

/** @type {(within: ParentNode, selector: string) => HTMLElement[]} */
const allIn = (within, selector) => /** @type {HTMLElement[]} */ ([...within.querySelectorAll(selector)]);

export const isFocusLost = () => document.activeElement === document.body;

/**
 * refocus gives a lost focus to the element that has replaced was, or else to the neighbour, the latest
 * result or the page.
 * @type {(was: Element | null, within?: ParentNode, neighbour?: HTMLElement) => void}
 */
export function refocus(was, within = document, neighbour) {
  if (!was || !isFocusLost()) return;
  const name = nameOf(was);
  const twins = allIn(within, reachable).filter((e) => nameOf(e) === name);
  const twin = twins.find((e) => e === was || e === neighbour) ?? twins[0];
  for (const next of [twin, neighbour, ...allIn(document, "#done"), ...allIn(document, "main")]) {
    if (isFocusLost()) next?.focus({ preventScroll: true });
  }
  if (twin instanceof HTMLInputElement && was instanceof HTMLInputElement && was.selectionStart != null) {
    twin.setSelectionRange(was.selectionStart, was.selectionEnd);
  }
}

/** @param {Element} e */
function textsIn(e) {
  const walker = document.createTreeWalker(e, NodeFilter.SHOW_TEXT);
  const texts = [];
  while (walker.nextNode()) texts.push(walker.currentNode);
  return texts;
}

/**
 * selectionIn returns a function that selects the same text again, after the content of e was replaced.
 * @param {Element} e
 */
function selectionIn(e) {
  const selection = getSelection();
  if (!selection || selection.isCollapsed || !e.contains(selection.anchorNode)) return () => {};
  const { anchorNode, anchorOffset, focusNode, focusOffset } = selection;
  const twinsOf = (/** @type {Node | null} */ node) =>
    textsIn(e).filter((t) => t.nodeValue === node?.nodeValue);
  const ends = [anchorNode, focusNode].map((node) => ({
    node,
    at: twinsOf(node).findIndex((t) => t === node),
  }));
  return () => {
    const [anchor, focus] = ends.map(({ node, at }) => twinsOf(node)[at]);
    if (anchor && focus) selection.setBaseAndExtent(anchor, anchorOffset, focus, focusOffset);
  };
}

/**
 * fill replaces the children of an element, with the same rules as el. Pages are rebuilt while the user
 * works, so fill keeps the focus, the selected text, the open folds and the position of scrolled tables.
 * @type {(e: Element, ...children: unknown[]) => void}
 */
export function fill(e, ...children) {
  const was = document.activeElement;
  const at = e.contains(was) ? allIn(e, reachable).findIndex((other) => other === was) : -1;
  const reselect = selectionIn(e);
  const foldOf = (/** @type {Element} */ details) =>
    details.getAttribute("data-key") ?? details.firstChild?.textContent;
  const opened = new Set(allIn(e, "details[open]").map(foldOf));
  const scrolled = allIn(e, ".scroll").map((table) => table.scrollLeft);
  e.replaceChildren(...nodesOf(children));
  for (const details of allIn(e, "details"))
    if (opened.has(foldOf(details))) details.setAttribute("open", "");
  allIn(e, ".scroll").forEach((table, i) => scrolled[i] && table.scrollTo(scrolled[i], 0));
  if (at >= 0) refocus(was, e, allIn(e, reachable)[at]);
  reselect();
}

/**
 * write sets the text of an element only if it differs, so that a selection survives and a screen reader does
 * not repeat it.
 * @type {(e: Element, text: string) => void}
 */
export function write(e, text) {
  if (e.textContent !== text) e.textContent = text;
}

/**
 * facts creates a list of names and values. Pairs with an empty value are omitted.
 * @type {(pairs: unknown[][]) => HTMLElement}
 */
export function facts(pairs) {
  const shown = pairs.filter(([, value]) => value !== "" && value != null && value !== false);
  return el("dl.facts", {},
    shown.map(([name, value]) => [el("dt", {}, name), el("dd", {}, value)]));
}

/**
 * quorumClass returns the CSS class for the quorum: bad without a quorum, warn if one more failure would lose
 * it, otherwise good.
 * @type {(status: Message) => string}
 */
export const quorumClass = (status) =>
  !status.has_quorum
    ? "bad"
    : (status.failure_tolerance > 0 || status.arbiter?.ready) &&
        !status.losses?.some((/** @type {Message} */ l) => l.node && l.subnets?.length > 0)
      ? "good"
      : "warn";

/**
 * problem creates an inline error message.
 * @type {(e: string | {message: string}) => HTMLElement}
 */
export const problem = (e) => el("p.problem", { role: "alert" }, typeof e === "string" ? e : e.message);

/**
 * field creates an input with its label above it. The attribute example becomes a hint below the input. A
 * placeholder is only for the value that applies if the input stays empty, because users take it for a value.
 * @type {(name: string, attributes: Record<string, unknown>, title: string) => HTMLLabelElement}
 */
export const field = (name, { example, ...attributes }, title) =>
  el("label", {}, title, el("input", { name, autocomplete: "off", ...attributes }), exampleHint(example));

/** @type {(example: unknown) => HTMLElement | ""} */
export const exampleHint = (example) =>
  example ? el("span.hint.example", {}, "Example: ", el("span", {}, example)) : "";

/**
 * lines creates a multi-line input with its label.
 * @type {(name: string, value: string | undefined, title: string) => HTMLElement}
 */
export const lines = (name, value, title) => el("label", {}, title, el("textarea", { name, rows: 2 }, value));

/**
 * listed splits the text of a field at commas and white space.
 * @type {(text: string) => string[]}
 */
export const listed = (text) => text.split(/[\s,]+/).filter(Boolean);

/**
 * download saves a text as a file.
 * @type {(name: string, type: string, parts: string[]) => void}
 */
export function download(name, type, parts) {
  const url = URL.createObjectURL(new Blob(parts, { type }));
  el("a", { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}

const units = { d: 86400, h: 3600, min: 60, s: 1 }; // in seconds

/**
 * span formats a duration, given in seconds or as protobuf's "90s", with one or two units.
 * @type {(seconds: string | number) => string}
 */
export function span(seconds) {
  let s = Math.round(parseFloat(String(seconds)));
  const words = [];
  for (const [unit, size] of Object.entries(units)) {
    if (s >= size && words.length < 2) words.push(`${Math.floor(s / size)} ${unit}`);
    else if (words.length) break;
    s %= size;
  }
  return words.join(" ") || "0 s";
}

/**
 * ago shows a time relative to now, as in "5 min ago" or "in 2 h". Its tooltip has the exact time.
 * @type {(time?: string) => HTMLElement | ""}
 */
export const ago = (text) =>
  text
    ? el("time.relative.tight",
        { datetime: text, title: when(text, true), "data-sort": Date.parse(text) },
        relative(text))
    : "";

/** @type {(time: string) => string} */
export function relative(text) {
  const seconds = (Date.parse(text) - Date.now()) / 1000;
  const distance = Math.abs(seconds);
  if (distance < 10) return "just now";
  const unit = Object.values(units).find((size) => distance >= size) ?? 1;
  const words = span(Math.round(distance / unit) * unit);
  return seconds < 0 ? `${words} ago` : `in ${words}`;
}

/** renewTimes brings the results of ago up to date. */
export function renewTimes() {
  for (const t of allIn(document, "time.relative")) write(t, relative(t.getAttribute("datetime") ?? ""));
}

/**
 * person returns the author of a change without the way in which the author has connected.
 * @type {(author?: string) => HTMLElement | null}
 */
export const person = (author) =>
  author
    ? el("span", { title: author }, author.replace(/ via (socket|init)( as console$|(?= as )|$)/, ""))
    : null;

/** @type {(n: number | string) => string} */
export const count = (n) => Number(n).toLocaleString("en").replaceAll(",", "\u202f");

/**
 * many formats a count with its noun: 1 lease, 2 leases.
 * @type {(n: number | string, thing: string) => string}
 */
export const many = (n, thing) => `${count(n)} ${thing}${Number(n) === 1 ? "" : "s"}`;

/**
 * word returns an enum name in lower case without its prefix: LEASE_STATUS_BOUND becomes bound.
 * @type {(constant: string | undefined, prefix: string) => string}
 */
export const word = (constant, prefix) =>
  (constant ?? "").replace(prefix, "").toLowerCase().replaceAll("_", " ");
