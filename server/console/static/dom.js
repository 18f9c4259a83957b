// Helpers that create elements and format values. Strings are always inserted as text, never as markup.

/**
 * el creates an element: el("a.mono", {href: "#/"}, "text", child). Attributes and children that are null or false are omitted.
 * @type {<N extends string>(name: N, attributes?: Record<string, unknown>, ...children: unknown[]) =>
 *   (N extends `${infer T}.${string}` ? T : N) extends infer T extends keyof HTMLElementTagNameMap ? HTMLElementTagNameMap[T] : HTMLElement}
 */
export function el(name, attributes, ...children) {
  const [tag, ...classes] = name.split(".");
  const e = document.createElement(tag);
  if (classes.length) e.className = classes.join(" ");
  for (const [key, value] of Object.entries(attributes ?? {})) {
    if (key.startsWith("on")) e.addEventListener(key.slice(2), value);
    else if (value === true) e.setAttribute(key, "");
    else if (value !== false && value != null) e.setAttribute(key, value);
  }
  e.append(...children.flat(Infinity).filter((c) => c != null && c !== false && c !== ""));
  return e;
}

/**
 * svg creates an SVG element.
 * @type {<N extends keyof SVGElementTagNameMap>(name: N, attributes: Record<string, unknown>, ...children: (Node | string)[]) => SVGElementTagNameMap[N]}
 */
export function svg(name, attributes, ...children) {
  const e = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) e.setAttribute(key, value);
  e.append(...children);
  return e;
}

const reachable = "a[href], button, input, select, textarea, [tabindex]";

/**
 * fill replaces the children of an element, with the same rules as el. It keeps the keyboard focus on the same link, or else at the same position,
 * because some content is rebuilt every second.
 */
export function fill(e, ...children) {
  const was = document.activeElement;
  const at = [...e.querySelectorAll(reachable)].indexOf(was);
  e.replaceChildren(...children.flat(Infinity).filter((c) => c != null && c !== false && c !== ""));
  if (at < 0) return;
  const now = [...e.querySelectorAll(reachable)];
  const same = was.hasAttribute("href") && now.find((n) => n.getAttribute("href") === was.getAttribute("href"));
  const next = same || now[at] || document.querySelector("main");
  next.focus({ preventScroll: true });
  if (next !== was && was.type === "search" && next.type === "search") next.setSelectionRange(was.selectionStart, was.selectionEnd);
}

/**
 * write sets the text of an element only if it differs, so that a selection survives and a screen reader does not repeat it.
 * @type {(e: Element, text: string) => void}
 */
export function write(e, text) {
  if (e.textContent !== text) e.textContent = text;
}

/** facts creates a list of names and values. Pairs with an empty value are omitted. */
export function facts(pairs) {
  const shown = pairs.filter(([, value]) => value !== "" && value != null && value !== false);
  return el("dl.facts", {}, shown.map(([name, value]) => [el("dt", {}, name), el("dd", {}, value)]));
}

/** quorumClass returns the CSS class for the quorum: bad without a quorum, warn if one more failure would lose it, otherwise good. */
export const quorumClass = (status) => (!status.has_quorum ? "bad" : (status.failure_tolerance > 0 || status.arbiter?.ready) &&
  !status.losses?.some((l) => l.node && l.subnets?.length > 0) ? "good" : "warn");

/** problem creates an inline error message. */
export const problem = (e) => el("p.problem", { role: "alert" }, e.message ?? String(e));

/**
 * field creates an input with its label above it. The attribute example becomes a hint below the input. A placeholder is only for the value that applies
 * if the input stays empty, because users take it for a value.
 * @type {(name: string, attributes: Record<string, unknown>, title: string) => HTMLLabelElement}
 */
export const field = (name, { example, ...attributes }, title) => el("label", {}, title, el("input", { name, autocomplete: "off", ...attributes }), exampleHint(example));

export const exampleHint = (example) => example && el("span.hint.example", {}, "Example: ", el("span", {}, example));

/** lines creates a multi-line input with its label. */
export const lines = (name, value, title) => el("label", {}, title, el("textarea", { name, rows: 2 }, value));

/** listed splits the text of a field at commas and white space. */
export const listed = (text) => text.split(/[\s,]+/).filter(Boolean);

/** markFields shows each validation error next to its field, and returns the errors that belong to no field of the form. */
function markFields(form, complaints) {
  for (const old of form.querySelectorAll(".wrong")) old.remove();
  for (const input of form.querySelectorAll("[aria-invalid]")) input.removeAttribute("aria-invalid");
  return complaints.filter(({ field: name, description }) => {
    const input = form.querySelector(`[name="${CSS.escape(name)}"]:not([type=hidden])`);
    if (!input) return true;
    const id = "wrong-" + name;
    input.setAttribute("aria-invalid", "true");
    input.setAttribute("aria-describedby", id);
    input.after(el("span.wrong", { id }, description));
    return false;
  }).map((f) => f.description);
}

/**
 * ask shows a confirmation dialog. If the user confirms, it calls act with the form's data. Errors are shown in the dialog, which keeps the user's
 * input. If act returns an element, the dialog shows it and stays open. ask returns whether act succeeded.
 * Without an action, the dialog can only be closed. If top is true, the buttons stay in view above the content.
 */
export function ask(title, content, action, act, grave = false, top = false) {
  const answer = el("div", {});
  const cancel = el("button", { type: "button", onclick: () => dialog.close() }, action ? "Cancel" : "Close");
  const heading = el("h2", { id: "question" }, title);
  const yes = el(grave ? "button.main.grave-main" : "button.main", {}, action);
  const buttons = el("div.row", {}, cancel, action && yes);
  let done = false;
  const form = el("form", { onsubmit: async (event) => {
    event.preventDefault();
    if (yes.disabled || !action) return;
    const values = Object.fromEntries(new FormData(form));
    yes.disabled = true;
    try {
      const objection = await act(values);
      if (objection instanceof Element) {
        fill(answer, objection);
        yes.disabled = false;
        return yes.focus();
      }
      done = true;
      dialog.close();
    } catch (e) {
      if (!dialog.open && e.status === 504) return document.querySelector("main").prepend(problem(e)); // The outcome is unknown, although the user has cancelled.
      const others = markFields(form, e.fields ?? []);
      fill(answer, (others.length || !e.fields?.length) && problem(e), others.filter((text) => text && !e.message.includes(text)).map((text) => el("p", {}, text)));
      yes.disabled = false;
      (form.querySelector("[aria-invalid]") ?? yes).focus();
    }
  } }, top ? [el("div.top", {}, heading, buttons, answer), content] : [heading, content, answer, buttons]);
  const dialog = el("dialog", { "aria-labelledby": "question" }, form);
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((resolve) => dialog.addEventListener("close", () => {
    dialog.remove();
    resolve(done);
  }));
}

/** revocable shows a confirmation with an Undo button, until the page is left. It calls again after the change is undone. */
export function revocable(words, undo, again) {
  document.querySelector("#done")?.remove();
  const button = el("button.plain", { onclick: async () => {
    button.disabled = true;
    try {
      await undo();
      line.remove();
      again();
    } catch (e) {
      line.replaceWith(problem(e));
    }
  } }, "Undo");
  const line = el("p.done", { id: "done", role: "status", tabindex: -1 }, words, " ", button);
  document.querySelector("main h1")?.after(line);
  line.focus(); // The row that had the focus may be gone.
}

/** repeat calls look now, and then at an interval in milliseconds until the page is left. It returns the first result, and ignores later errors. */
export function repeat(every, left, look) {
  const again = setInterval(() => (left.aborted ? clearInterval(again) : look().catch(() => {})), every);
  return look();
}

/** download saves a text as a file. */
export function download(name, type, parts) {
  const url = URL.createObjectURL(new Blob(parts, { type }));
  el("a", { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}

/** span formats a duration, given in seconds or as protobuf's "90s", with one or two units. */
export function span(seconds) {
  let s = Math.round(parseFloat(seconds));
  const words = [];
  for (const [unit, size] of [["d", 86400], ["h", 3600], ["min", 60], ["s", 1]]) {
    if (s >= size && words.length < 2) words.push(`${Math.floor(s / size)} ${unit}`);
    else if (words.length) break;
    s %= size;
  }
  return words.join(" ") || "0 s";
}

/** when formats a time in the browser's time zone, optionally with seconds. */
export function when(text, seconds = false) {
  if (!text) return "";
  const t = new Date(text);
  const pad = (n) => String(n).padStart(2, "0");
  return `${t.getFullYear()}-${pad(t.getMonth() + 1)}-${pad(t.getDate())} ${pad(t.getHours())}:${pad(t.getMinutes())}` +
    (seconds ? `:${pad(t.getSeconds())}` : "");
}

/** ago shows a time relative to now, as in "5 min ago" or "in 2 h". Its tooltip has the exact time. */
export const ago = (text) => (text ? el("time.relative.tight", { datetime: text, title: when(text, true), "data-sort": Date.parse(text) }, relative(text)) : "");

function relative(text) {
  const seconds = (Date.parse(text) - Date.now()) / 1000;
  const words = span(Math.abs(seconds)).split(" ", 2).join(" ");
  return Math.abs(seconds) < 10 ? "just now" : seconds < 0 ? `${words} ago` : `in ${words}`;
}

setInterval(() => document.querySelectorAll("time.relative").forEach((t) => write(t, relative(t.dateTime))), 10_000);

/** person returns the author of a change without the way in which the author has connected. */
export const person = (author) => author && el("span", { title: author }, author.replace(/ via (socket|init)( as console$|(?= as )|$)/, ""));

export const count = (n) => Number(n).toLocaleString("en").replaceAll(",", "\u202f");

/** many formats a count with its noun: 1 lease, 2 leases. */
export const many = (n, thing) => `${count(n)} ${thing}${Number(n) === 1 ? "" : "s"}`;

/** word returns an enum name in lower case without its prefix: LEASE_STATUS_BOUND becomes bound. */
export const word = (constant, prefix) => (constant ?? "").replace(prefix, "").toLowerCase().replaceAll("_", " ");
