// Lists with a search form and pagination.
import { get, query } from "./api.js";
import { el, fill, many, problem } from "./dom.js";

const pageSize = 100;
const pause = 200; // ms after the last keystroke before the search runs

/**
 * search shows the items that match a form, and searches again after each input. page is the name of both this page and the API call, and list is the
 * field of the response that holds the items. show creates a table from the items and from a function that reloads them. ask converts the form's data
 * into query parameters.
 */
export async function search(place, form, left, { page, list, show, ask = (wanted) => wanted }) {
  const state = el("p.faint", { role: "status" });
  const found = el("div", {});
  place.append(form, state, found);
  let latest = 0;
  const look = async () => {
    if (left.aborted) return;
    const mine = ++latest;
    const wanted = Object.fromEntries(new FormData(form));
    history.replaceState(null, "", `#/${page}` + query(wanted));
    const next = (token) => get("/v1/" + page, { ...ask(wanted), stale: true, page_size: pageSize, page_token: token });
    try {
      const first = await next();
      if (mine !== latest || left.aborted) return;
      state.textContent = many(first[list].length, list.slice(0, -1)) + (first.next_page_token ? ", and more" : "");
      fill(found, paged(first, list, next, (items) => show(items, look)));
    } catch (e) {
      if (mine !== latest || left.aborted) return;
      state.textContent = "";
      fill(found, problem(e));
    }
  };
  let timer;
  form.addEventListener("input", () => {
    clearTimeout(timer);
    timer = setTimeout(look, pause);
  });
  form.addEventListener("submit", (event) => event.preventDefault());
  await look();
}

/**
 * paged shows a paginated list, starting with the given page. name is the field that holds the items, next fetches the page for a token, and show
 * creates a table of all items loaded so far.
 */
export function paged(page, name, next, show) {
  let { [name]: items, next_page_token: token } = page;
  let busy = false;
  const rows = el("div", {}, show(items));
  const answer = el("div", {});
  const more = el("button", { hidden: !token, onclick: async () => {
    if (busy) return; // Otherwise a double click would add the page twice.
    busy = true;
    try {
      const { [name]: others, next_page_token: after } = await next(token);
      [items, token] = [[...items, ...others], after];
      fill(rows, show(items));
      fill(answer);
      more.hidden = !token;
    } catch (e) {
      fill(answer, problem(e));
    }
    busy = false;
  } }, "Show more");
  return [rows, el("div.row", {}, more), answer];
}
