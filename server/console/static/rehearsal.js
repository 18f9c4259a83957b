// Shows which clients would notice a change of the configuration.
import { post } from "./api.js";
import { count, el, fill, many } from "./dom.js";

/**
 * rehearsal returns an element that shows the affected clients as soon as the node has played their messages, and a promise of that moment. request and
 * diff are a call of /v1/config:diff and its result. The rehearsal is cancelled if the element leaves the page first. played is called with the whole
 * diff and with its rehearsal.
 */
export function rehearsal(request, diff, played) {
  if (!diff.changes.length) return {};
  const place = el("section.rehearsal", { "aria-label": "Affected clients" });
  const gone = new AbortController();
  let shown = false;
  const watch = setInterval(() => {
    if (shown && !place.isConnected) gone.abort();
    shown ||= place.isConnected;
  }, 50);
  const done = post("/v1/config:diff", { ...request, rehearse: true }, gone.signal)
    .catch((e) => ({ ...diff, rehearsal: failed(e.message) }))
    .then((whole) => {
      const r = whole.rehearsal ?? failed("the configuration has changed in the meantime");
      fill(place, affected(r));
      played(whole, r);
    })
    .finally(() => clearInterval(watch));
  return { place, done };
}

const failed = (why) => ({ failure: why.replace(/\.$/, ""), groups: [], missing_nodes: [] });

function affected(r) {
  if (r.failure) return el("p.warn", {}, `No client was checked: ${r.failure}.`);
  const unserved = Number(r.unserved_count);
  const more = Number(r.group_count) - r.groups.length;
  const notes = [
    ...(unserved ? [`${many(unserved, "client")} ${unserved === 1 ? "gets" : "get"} no address under either configuration.`] : []),
    ...r.not_played.map((n) => n.text), ...r.missing_nodes.map((node) => `Node ${node}, so its messages are missing.`)];
  return [
    r.groups.length > 0 && el("h2", {}, "Clients that would notice"),
    notes.map((text) => el("p.faint", {}, text)),
    r.groups.length > 0 && el("ul", { tabindex: 0, "aria-label": "Groups of affected clients" }, r.groups.map(group), more > 0 && el("li", {}, `and ${count(more)} more`)),
  ];
}

const group = (g) => el("li", {}, el("b", {}, g.title, g.client_class && ` (class ${g.client_class})`),
  el("div", {}, `Example: ${g.example}${g.example_hostname && ` (${g.example_hostname})`} gets ${g.after || "none"} instead of ${g.before || "none"}.`),
  el("div.faint", {}, `${g.why} ${g.remedy}`));
