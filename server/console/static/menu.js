// The menu of a table row, for rare actions.
import { el } from "./dom.js";

/**
 * menu creates a button that opens a menu. name identifies the row. actions runs when the menu opens, and returns [title, function, destructive] for each
 * item. The menu is outside the table, so that the table neither clips it nor closes it when its rows are updated.
 */
export function menu(name, actions, face = "⋯") {
  const label = `Actions for ${name}`;
  return el("button.menu", { type: "button", "aria-label": face === "⋯" || typeof face !== "string" ? label : face, "aria-haspopup": "menu", "aria-expanded": "false",
    onclick: ({ currentTarget }) => open(currentTarget, label, actions()) }, face);
}

function open(button, label, actions) {
  const close = () => {
    list.remove();
    closed.abort();
    button.ariaExpanded = "false";
    if (document.activeElement !== document.body) return; // A click has moved the focus elsewhere.
    (button.isConnected ? button : document.querySelector(`button[aria-label="${CSS.escape(label)}"]`))?.focus({ preventScroll: true });
  };
  const items = actions.map(([title, act, grave]) => el(grave ? "button.grave" : "button", { type: "button", role: "menuitem", tabindex: -1,
    onclick: () => {
      close();
      act();
    } }, title));
  const list = el("div.actions", { role: "menu", "aria-label": label, onkeydown: (event) => {
    const at = items.indexOf(event.target);
    const to = { ArrowDown: (at + 1) % items.length, ArrowUp: at - 1, Home: 0, End: -1 }[event.key];
    if (to != null) items.at(to).focus();
    else if (event.key === "Escape" || event.key === "Tab") close();
    if (to != null) event.preventDefault();
  } }, items);
  if (button.ariaExpanded === "true") return; // The click closes the open menu instead.
  const closed = new AbortController();
  document.body.append(list);
  const { right, top, bottom } = button.getBoundingClientRect();
  const below = bottom + list.offsetHeight < innerHeight;
  list.style.left = `${scrollX + Math.max(4, right - list.offsetWidth)}px`;
  list.style.top = `${scrollY + (below ? bottom + 2 : Math.max(0, top - list.offsetHeight - 2))}px`;
  button.ariaExpanded = "true";
  items[0].focus({ preventScroll: true });
  setTimeout(() => addEventListener("click", close, { signal: closed.signal })); // The click that opens the menu must not close it.
  addEventListener("hashchange", close, { signal: closed.signal });
  addEventListener("resize", close, { signal: closed.signal });
}
