// Lists that the node searches.
import { all, get, query } from "./api.js";
import { el, fill, problem } from "./dom.js";
import { foldFilters } from "./fold.js";

const pause = 200; // ms after the last keystroke before the search runs

/**
 * search shows the list that matches a form, and searches again after each input. The form's data is kept in the URL of the page. list creates the
 * table from the form's data, and from a function that repeats the search.
 */
export async function search(place, form, left, page, list) {
  const found = el("div", {});
  foldFilters(form);
  place.append(form, found);
  let latest = 0;
  const look = async () => {
    if (left.aborted) return;
    const mine = ++latest;
    const wanted = remember(page, form);
    const shown = await list(wanted, look).catch(problem);
    if (mine === latest && !left.aborted) fill(found, shown);
  };
  afterInput(form, left, look);
  await look();
}

/**
 * afterInput calls look when the input into a form pauses, unless the user has left the page.
 * @param {HTMLElement} form
 * @param {AbortSignal} left
 * @param {() => unknown} look
 */
export function afterInput(form, left, look) {
  const path = () => location.hash.split("?")[0];
  let timer = 0;
  form.addEventListener("input", () => {
    const typedAt = path();
    clearTimeout(timer);
    timer = setTimeout(() => {
      if (!left.aborted && path() === typedAt) look(); // A click changes the URL a moment before left is aborted.
    }, pause);
  });
  form.addEventListener("submit", (event) => event.preventDefault());
}

/** remember writes the data of a form into the URL, and returns the data. */
export function remember(page, form) {
  const wanted = Object.fromEntries(new FormData(form));
  history.replaceState(null, "", `#/${page}` + query(wanted));
  return wanted;
}

/** begin fetches the first page of a list, whose items are in the field name. rest is the function that fetches the other items, if there are any. */
export async function begin(path, name, values, size = 5000) {
  const page = await get(path, { ...values, page_size: size });
  return { ...page, items: page[name], rest: page.next_page_token ? () => all(path, name, values, page.next_page_token) : null };
}

/** subnetChoice creates a form field that selects one of the configured subnets. It adds the subnets when they are loaded. */
export function subnetChoice(chosen, subnets, none = "all subnets") {
  const select = el("select", { name: "subnet", "aria-label": "Subnet" }, el("option", { value: "" }, none), chosen && el("option", { value: chosen, selected: true }, chosen));
  subnets.then((list) => {
    const known = list.map((s) => el("option", { value: s.prefix }, [s.prefix, s.name].filter(Boolean).join(" · ")));
    if (list.some((s) => s.prefix === chosen)) select.lastChild.remove();
    select.append(...known);
    select.value = chosen ?? "";
  }, () => {}); // The list itself shows the error.
  return select;
}

export const allSubnets = () => all("/v1/subnets", "subnets", { stale: true });
