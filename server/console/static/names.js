// The names page: the DNS names of clients, and the zones that currently refuse updates.
import { get, may } from "./api.js";
import { ask } from "./dialog.js";
import { el } from "./dom.js";
import { pageOf } from "./links.js";
import { lister, search, searchField } from "./search.js";
import { table } from "./table.js";
import { view } from "./view.js";

/** @typedef {import("./api.js").Message} Message */

/** @type {import("./links.js").Page} */
export function names(place, _, parameters, left) {
  const troubles = el("ul.alarms", { "aria-label": "Zones with errors" });
  const checked = parameters.get("troubled") === "true";
  const button = el("button", { type: "button", hidden: true, onclick: retry }, "Try refused names again…");
  const form = el("form.row", { role: "search" },
    searchField(parameters, "Search names", "Name, address or client, or a part of it"),
    el("label", {},
      el("input.check", { type: "checkbox", name: "troubled", value: "true", checked }),
      "with errors"),
    button);
  place.append(troubles);
  view(troubles, left,
    (signal) => get("/v1/zones", { stale: true }, signal),
    (answer) => {
      /** @type {Message[]} */
      const zones = answer.zones;
      button.hidden = !may("ROLE_OPERATOR", true) || !zones.length;
      return zones.filter((z) => z.trouble).map((z) => el("li", {}, `${z.name}: ${z.trouble}`));
    },
  );
  search(place, form, left, (wanted, found, signal) =>
    view(found, signal, lister("/v1/names", "names", { ...wanted, stale: true }), ({ items, rest }) =>
      table("Names",
        ["Name", "Address", "Records", "-Zone", "Error"],
        items,
        "No matching names. A client gets a DNS name only if its subnet has a ddns.domain.",
        { rest, noun: "name", filter: false, cellsOf })));
}

/** @param {Message} n */
const cellsOf = (n) => [
  n.name,
  el("a.mono", { href: pageOf(n.address) }, n.address),
  n.records.join(", ") || "–",
  n.zone || el("span.faint", {}, "answered by the nodes"),
  n.trouble && [el("span.warn", {}, n.trouble), n.remedy && el("div.faint", {}, n.remedy)],
];

function retry() {
  return ask("Retry all names that the DNS servers have refused?", [], "Try again", async (_, send) => {
    await send.post("/v1/names:retry");
    return "The refused names are being tried again.";
  });
}
