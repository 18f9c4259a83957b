// Fields that show the value which applies while they are empty.
import { el } from "./dom.js";

/** @typedef {{value: string, source: string}} Setting A SettingValue or an Option of the API. */
/**
 * @typedef {{values: (Setting & {key: string})[], options: (Setting & {name: string, code: number})[]}}
 *   Settings An EffectiveSettings of the API.
 */

/** @type {Record<string, string>} */
const levels = { default: "the defaults", global: "the global settings" };

/**
 * showInherited shows an inherited value in a field, and its source below the field. Without a value, it
 * removes both.
 * @param {HTMLInputElement} input
 * @param {Setting | undefined} setting
 */
export function showInherited(input, setting) {
  input.parentElement?.querySelector(".inherited")?.remove();
  input.placeholder = setting?.value ?? "";
  if (!setting) return;
  const source = levels[setting.source] ?? setting.source;
  // The style sheet shows the first sentence while the field is empty, and the second otherwise.
  input.after(
    el("span.hint.inherited", {},
      el("span", {}, `Inherited from ${source}.`),
      el("span", {}, `Overrides ${setting.value} from ${source}.`)));
}

/**
 * showSettings calls showInherited for the fields of a subnet's form that can inherit.
 * @param {HTMLElement[]} labels
 * @param {Settings} settings
 */
export function showSettings(labels, { values, options }) {
  /** @type {Record<string, Setting | undefined>} */
  const byField = {
    routers: options.find((o) => o.name === "routers"),
    dns_servers: options.find((o) => o.name === "domain-name-servers" || o.name === "dns-servers"),
    lease_time: values.find((v) => v.key === "lease.default"),
  };
  for (const input of labels.map((label) => label.querySelector("input"))) {
    if (input && input.name in byField) showInherited(input, byField[input.name]);
  }
}
