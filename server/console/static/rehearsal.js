// Shows which clients would notice a change of the configuration.
import { consult } from "./api.js";
import { count, el, fill, many } from "./dom.js";

/** @typedef {import("./api.js").Message} Message */

/**
 * rehearsal returns an element that shows the affected clients as soon as the node has played their messages,
 * and a promise of that moment. request and diff are a call of /v1/config:diff and its result. gone cancels
 * the rehearsal. played is called with the whole diff and with its rehearsal.
 * @param {Message} request
 * @param {Message} diff
 * @param {AbortSignal} gone
 * @param {(whole: any, rehearsal: any) => void} played
 */
export function rehearsal(request, diff, gone, played) {
  if (!diff.changes.length) return {};
  const place = el("section.rehearsal", { "aria-label": "Affected clients" });
  const done = consult("/v1/config:diff", { ...request, rehearse: true }, gone)
    .catch((e) => ({ ...diff, rehearsal: failed(e.message) }))
    .then((whole) => {
      const r = whole.rehearsal ?? failed("the configuration has changed in the meantime");
      fill(place, affected(r));
      played(whole, r);
    });
  return { place, done };
}

/** @type {(why: string) => Message} */
const failed = (why) => ({ failure: why.replace(/\.$/, ""), groups: [], missing_nodes: [] });

/** @type {(rehearsal: Message) => unknown} */
function affected(r) {
  if (r.failure) return el("p.warn", {}, `No client was checked: ${r.failure}.`);
  const unserved = Number(r.unserved_count);
  const more = Number(r.group_count) - r.groups.length;
  const notes = [
    ...(unserved
      ? [
          `${many(unserved, "client")} ${unserved === 1 ? "gets" : "get"} no address under either ` +
            `configuration.`,
        ]
      : []),
    ...r.not_played.map((/** @type {Message} */ n) => n.text),
    ...r.missing_nodes.map((/** @type {string} */ node) => `Node ${node}, so its messages are missing.`),
  ];
  return [
    r.groups.length > 0 && el("h2", {}, "Clients that would notice"),
    notes.map((text) => el("p.faint", {}, text)),
    r.groups.length > 0 &&
      el("ul",
        { tabindex: 0, "aria-label": "Groups of affected clients" },
        r.groups.map(group),
        more > 0 && el("li", {}, `and ${count(more)} more`)),
  ];
}

/** @type {(g: Message) => HTMLElement} */
const group = (g) =>
  el("li", {},
    el("b", {}, g.title, g.client_class && ` (class ${g.client_class})`),
    el("div", {},
      `Example: ${g.example}${g.example_hostname && ` (${g.example_hostname})`} gets ${g.after || "none"} ` +
        `instead of ${g.before || "none"}.`),
    el("div.faint", {}, `${g.why} ${g.remedy}`));
