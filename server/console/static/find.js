// The search field of the top bar, which suggests devices, subnets and nodes.
import { cluster, get } from "./api.js";
import { el } from "./dom.js";
import { deviceOf, pageOfNode, pageOfSubnet } from "./links.js";
import { readableKey } from "./relayids.js";

/**
 * @typedef {{ devices: { key: string, name: string, address: string }[], subnets: { prefix: string,
 *   name: string }[] }} Suggestions
 * @typedef {{ href: string, kind: string, title: string, details: string[] }} Choice
 */

const pause = 120; // ms after the last keystroke before the node is asked

/**
 * choicesFor returns the rows of the list for a text.
 * @param {string} text
 * @returns {Promise<Choice[]>}
 */
async function choicesFor(text) {
  /** @type {[Suggestions, {nodes: {id: string, name: string}[]}]} */
  const [{ devices, subnets }, { nodes }] = await Promise.all([
    get("/v1/suggestions", { search: text }),
    cluster.status ?? get("/v1/cluster"),
  ]);
  return [
    ...subnets.map((s) => ({
      href: pageOfSubnet(s.prefix),
      kind: "subnet",
      title: s.name || s.prefix,
      details: s.name ? [s.prefix] : [],
    })),
    ...nodes
      .filter((n) => fold(n.name).includes(fold(text)))
      .map((n) => ({ href: pageOfNode(n), kind: "node", title: n.name, details: [] })),
    ...devices.map((d) => ({
      href: deviceOf(d.key),
      kind: "device",
      title: d.name || readableKey(d.key),
      details: [d.address, d.name && readableKey(d.key)].filter(Boolean),
    })),
  ];
}

/** @param {string} text */
export const fold = (text) => text.trim().normalize("NFKC").toLowerCase();

/**
 * pageNamed returns the link to the only subnet or node that has a text as its name or prefix, or else as a
 * part of them. An address does not name the subnet that contains it.
 * @param {string} text
 */
export async function pageNamed(text) {
  const wanted = fold(text);
  const places = (await choicesFor(text))
    .filter((c) => c.kind !== "device")
    .map((c) => ({ href: c.href, names: [c.title, ...c.details].map(fold) }));
  const exact = places.filter((p) => p.names.includes(wanted));
  const found = exact.length ? exact : places.filter((p) => p.names.some((name) => name.includes(wanted)));
  return found.length === 1 ? found[0].href : null;
}

/**
 * findField makes the input of a form a combobox. Enter opens the selected suggestion, or else searches for
 * the text.
 * @param {HTMLFormElement} form
 * @param {() => void} reload shows the current page again
 */
export function findField(form, reload) {
  const input = /** @type {HTMLInputElement} */ (form.querySelector("input"));
  const list = el("ul", {
    id: "suggestions",
    role: "listbox",
    "aria-label": "Suggestions",
    tabindex: -1,
    hidden: true,
  });
  const status = el("span.unseen", { role: "status" });
  form.append(el("kbd", { "aria-hidden": "true" }, "/"), list, status);
  const attributes = {
    role: "combobox",
    "aria-autocomplete": "list",
    "aria-controls": list.id,
    "aria-expanded": "false",
    "aria-keyshortcuts": "/",
  };
  for (const [name, value] of Object.entries(attributes)) input.setAttribute(name, value);

  /** @type {Choice[]} */
  let choices = [];
  let selected = -1;
  let latest = 0; // the number of the only question whose answer is still wanted
  let timer = 0;

  /** @param {number} index -1 selects the text itself */
  function select(index) {
    selected = index;
    [...list.children].forEach((row, i) => row.setAttribute("aria-selected", String(i === index)));
    if (index < 0) return input.removeAttribute("aria-activedescendant");
    input.setAttribute("aria-activedescendant", list.children[index].id);
    list.children[index].scrollIntoView({ block: "nearest" });
  }

  /** @param {Choice[]} found */
  function offer(found) {
    const kept = found.findIndex((c) => c.href === choices[selected]?.href);
    choices = found;
    list.replaceChildren(
      ...found.map((c, i) =>
        el("li",
          { id: `suggestion-${i}`, role: "option", onclick: () => open(c.href) },
          el("bdi", {}, c.title),
          " ",
          el("span.mono.faint", {}, c.details.join(" · ")),
          " ",
          el("span.kind.faint", {}, c.kind))));
    list.hidden = !found.length;
    input.setAttribute("aria-expanded", String(found.length > 0));
    select(kept);
  }

  function cancel() {
    clearTimeout(timer);
    latest++;
  }

  function close() {
    cancel();
    offer([]);
    status.textContent = "";
  }

  async function suggest() {
    cancel();
    const mine = latest;
    const found = await choicesFor(input.value).catch(() => null); // Enter shows the error.
    if (mine !== latest) return;
    offer(found ?? []);
    status.textContent = found ? `Suggestions: ${found.length}` : "";
  }

  /** @param {string} href */
  function open(href) {
    close();
    if (location.hash === href) reload();
    else location.hash = href;
  }

  input.addEventListener("input", () => {
    if (!input.value.trim()) return close();
    cancel();
    select(-1);
    timer = setTimeout(suggest, pause);
  });
  input.addEventListener("keydown", (event) => {
    if (event.isComposing) return; // An input method uses these keys to choose characters.
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step && choices.length)
      select(((selected + 1 + step + choices.length + 1) % (choices.length + 1)) - 1);
    else if (step && input.value.trim()) suggest();
    else if (event.key === "Escape" && choices.length) close();
    else return;
    event.preventDefault();
  });
  input.addEventListener("blur", close);
  // The field keeps the focus until the click.
  list.addEventListener("mousedown", (/** @type {Event} */ event) => event.preventDefault());
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    const wanted = input.value.trim();
    if (wanted) open(choices[selected]?.href ?? deviceOf(wanted));
  });
  addEventListener("hashchange", close);
  addEventListener("keydown", (event) => {
    if (!isShortcut(event) || !input.checkVisibility()) return;
    event.preventDefault();
    input.focus();
    input.select();
  });
}

/**
 * isShortcut reports whether a key is meant to reach the search field. Shift and AltGr are allowed, because
 * some keyboards need them for a slash.
 * @param {KeyboardEvent} event
 */
function isShortcut(event) {
  const at = event.target;
  const typing =
    at instanceof HTMLElement &&
    (at.isContentEditable || at.matches("textarea, select, input:not([type=checkbox], [type=radio])"));
  const command = event.metaKey || ((event.ctrlKey || event.altKey) && !event.getModifierState("AltGraph"));
  return (
    event.key === "/" &&
    !typing &&
    !command &&
    !event.defaultPrevented &&
    !document.querySelector("dialog[open]")
  );
}
