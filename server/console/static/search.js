// Lists that the node searches.
import { all, get, query } from "./api.js";
import { el, fill } from "./dom.js";
import { foldFilters } from "./fold.js";
import { keep } from "./refresh.js";

/** @typedef {import("./api.js").Message} Message */
/** @typedef {Record<string, string>} Values The data of a form. */

const pause = 200; // ms after the last keystroke before the search runs

/**
 * search calls start with the data of a form, and again after each input. start keeps found filled until its
 * signal is aborted. The form's data is kept in the URL of the page.
 * @param {HTMLElement} place
 * @param {HTMLFormElement} form
 * @param {AbortSignal} left
 * @param {(wanted: Values, found: HTMLElement, signal: AbortSignal) => unknown} start
 */
export function search(place, form, left, start) {
  const found = el("div", {});
  const path = () => location.hash.split("?")[0];
  const page = path();
  let current = new AbortController();
  let timer = 0;
  const look = () => {
    current.abort();
    current = new AbortController();
    start(valuesOf(form), found, current.signal);
  };
  const lookAnew = () => {
    if (left.aborted || path() !== page) return; // A click changes the URL a moment before left is aborted.
    history.replaceState(null, ""); // The new list begins on its first page.
    remember(form);
    look();
  };
  form.addEventListener("input", () => {
    clearTimeout(timer);
    timer = setTimeout(lookAnew, pause);
  });
  form.addEventListener("submit", (event) => event.preventDefault());
  left.addEventListener("abort", () => current.abort());
  foldFilters(form);
  place.append(form, found);
  look();
}

/** @param {HTMLFormElement} form */
export const valuesOf = (form) => /** @type {Values} */ (Object.fromEntries(new FormData(form)));

/**
 * remember writes the data of a form into the URL.
 * @param {HTMLFormElement} form
 */
export function remember(form) {
  history.replaceState(history.state, "", location.hash.split("?")[0] + query(valuesOf(form)));
}

/**
 * searchField creates the main field of a search form.
 * @type {(parameters: URLSearchParams, label: string, placeholder: string) => HTMLInputElement}
 */
export const searchField = (parameters, label, placeholder) =>
  el("input.grow", {
    type: "search",
    name: "search",
    value: parameters.get("search"),
    autocomplete: "off",
    "aria-label": label,
    placeholder,
  });

/**
 * lister returns a function that loads the first page of a list, whose items are in the field name. rest
 * loads the other items, if there are any. Once rest was needed, the function always loads the whole list.
 * @param {string} path
 * @param {string} name
 * @param {Message} values
 * @returns {(signal?: AbortSignal) => Promise<Message & {items: any[], rest?: () => Promise<any[]>}>}
 */
export function lister(path, name, values, size = 5000) {
  let whole = false;
  return async (signal) => {
    const { [name]: items, ...page } = await get(path, { ...values, page_size: size }, signal);
    const others = { ...values, page_token: page.next_page_token };
    if (!page.next_page_token) return { ...page, items };
    if (whole) return { ...page, items: items.concat(await all(path, name, others, signal)) };
    const rest = () => {
      whole = true;
      return all(path, name, others);
    };
    return { ...page, items, rest };
  };
}

/** @type {(signal?: AbortSignal) => Promise<Message[]>} */
export const allSubnets = (signal) => all("/v1/subnets", "subnets", { stale: true }, signal);

/** @type {(chosen: string | null, none: string, subnets: Message[]) => HTMLElement[]} */
export function subnetOptions(chosen, none, subnets) {
  const listed =
    !chosen || subnets.some((s) => s.prefix === chosen) ? subnets : [{ prefix: chosen }, ...subnets];
  return [
    el("option", { value: "" }, none),
    ...listed.map((s) =>
      el("option", { value: s.prefix, selected: s.prefix === chosen }, s.prefix, s.name && ` · ${s.name}`)),
  ];
}

/**
 * subnetChoice creates the field of a search form that selects one of the configured subnets.
 * @type {(chosen: string | null, left: AbortSignal) => HTMLSelectElement}
 */
export function subnetChoice(chosen, left) {
  const none = "all subnets";
  const select = el("select", { name: "subnet", "aria-label": "Subnet" }, subnetOptions(chosen, none, []));
  const load = async (/** @type {AbortSignal} */ signal) =>
    (await allSubnets(signal)).map(({ prefix, name }) => ({ prefix, name }));
  keep(select, left, load, (list) => fill(select, subnetOptions(select.value, none, list)), {
    every: 30_000,
  });
  return select;
}
