// On a phone, a form above the data shows only its main field, until the user asks for the others.
import { el } from "./dom.js";

/**
 * fold creates the button that shows and hides parts of a form. The style sheet shows the button, and hides
 * the parts, only on a phone. The button counts the parts that have a value, so that a hidden filter is not
 * forgotten.
 * @param {string} title
 * @param {HTMLElement[]} parts fields, or labels with a field
 */
export function fold(title, parts) {
  const button = el("button.fold", { type: "button", "aria-expanded": "true" });
  const toggle = () => {
    const open = button.ariaExpanded !== "true";
    button.ariaExpanded = String(open);
    for (const part of parts) part.classList.toggle("folded", !open);
  };
  const tell = () => {
    const used = parts.map((part) => part.querySelector("input, select") ?? part).filter(isUsed).length;
    button.textContent = used ? `${title} (${used})` : title;
  };
  button.addEventListener("click", toggle);
  for (const part of parts) part.addEventListener("input", tell);
  toggle();
  tell();
  return button;
}

/** @param {Element} e */
const isUsed = (e) =>
  e instanceof HTMLSelectElement
    ? e.selectedIndex > 0
    : e instanceof HTMLInputElement && (e.type === "checkbox" ? e.checked : e.value !== "");

/**
 * foldFilters folds all fields of a search form except for the search field.
 * @param {HTMLFormElement} form
 */
export function foldFilters(form) {
  const parts = /** @type {HTMLElement[]} */ ([...form.querySelectorAll(":scope > :is(select, label)")]);
  const filters = parts.filter((part) => !part.querySelector("[type=search]"));
  const search = parts.find((part) => !filters.includes(part)) ?? form.querySelector("[type=search]");
  if (filters.length) search?.after(fold("Filters", filters));
}
