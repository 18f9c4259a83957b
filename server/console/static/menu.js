// The menu of a table row, for rare actions.
import { el, refocus } from "./dom.js";

/** @typedef {[title: string, act: () => unknown, grave?: boolean]} Item */

/**
 * menu creates a button that opens a menu. name identifies the row. actions runs when the menu opens, and
 * returns [title, function, destructive] for each item. The menu is outside the table, so that the table
 * neither clips it nor closes it when its rows are updated.
 * @type {(name: string, actions: () => Item[], face?: unknown) => HTMLElement}
 */
export function menu(name, actions, face = "⋯") {
  const label = `Actions for ${name}`;
  const button = el("button.menu",
    { type: "button", "aria-haspopup": "menu", "aria-expanded": "false" },
    face);
  button.ariaLabel = face === "⋯" || typeof face !== "string" ? label : face;
  button.onclick = () => open(button, label, actions());
  return button;
}

/** @type {(button: HTMLElement, label: string, actions: Item[]) => void} */
function open(button, label, actions) {
  const close = () => {
    list.remove();
    closed.abort();
    button.ariaExpanded = "false";
    refocus(button);
  };
  const items = actions.map(([title, act, grave]) =>
    el(
      grave ? "button.grave" : "button",
      {
        type: "button",
        role: "menuitem",
        tabindex: -1,
        onclick: () => {
          close();
          act();
        },
      },
      title));
  const list = el("div.actions",
    {
      role: "menu",
      "aria-label": label,
      onkeydown: (/** @type {KeyboardEvent} */ event) => {
        const at = items.findIndex((item) => item === event.target);
        const to = { ArrowDown: (at + 1) % items.length, ArrowUp: at - 1, Home: 0, End: -1 }[event.key];
        if (to != null) items.at(to)?.focus();
        else if (event.key === "Escape" || event.key === "Tab") close();
        if (to != null) event.preventDefault();
      },
    },
    items);
  if (button.ariaExpanded === "true") return; // The click closes the open menu instead.
  const closed = new AbortController();
  document.body.append(list);
  const { right, top, bottom } = button.getBoundingClientRect();
  const below = bottom + list.offsetHeight < innerHeight;
  list.style.left = `${scrollX + Math.max(4, right - list.offsetWidth)}px`;
  list.style.top = `${scrollY + (below ? bottom + 2 : Math.max(0, top - list.offsetHeight - 2))}px`;
  button.ariaExpanded = "true";
  items[0].focus({ preventScroll: true });
  // The click that opens the menu must not close it.
  setTimeout(() => addEventListener("click", close, { signal: closed.signal }));
  addEventListener("hashchange", close, { signal: closed.signal });
  addEventListener("resize", close, { signal: closed.signal });
}
