// The names page: the DNS names of clients, and the zones that currently refuse updates.
import { get, may, post } from "./api.js";
import { ask, el } from "./dom.js";
import { begin, search } from "./search.js";
import { table } from "./table.js";

export async function names(place, _, parameters, left) {
  const { zones } = await get("/v1/zones", { stale: true });
  place.append(el("ul.alarms", { "aria-label": "Zones with errors" }, zones.filter((z) => z.trouble).map((z) => el("li", {}, `${z.name}: ${z.trouble}`))));
  const form = el("form.row", { role: "search" }, el("input.grow", {
    type: "search", name: "search", value: parameters.get("search"), autocomplete: "off",
    "aria-label": "Search names", placeholder: "Name, address or client, or a part of it",
  }), el("label", {}, el("input.check", { type: "checkbox", name: "troubled", value: "true", checked: parameters.get("troubled") === "true" }), "with errors"));
  const again = () => form.dispatchEvent(new Event("input"));
  if (may("ROLE_OPERATOR", true) && zones.length) form.append(el("button", { type: "button", onclick: () => retry(again) }, "Try refused names again…"));
  await search(place, form, left, "names", async (wanted) => listTable(await begin("/v1/names", "names", { ...wanted, stale: true })));
}

function listTable({ items, rest }) {
  return table("Names", ["Name", "Address", "Records", "-Zone", "Error"], items, "No matching names. A client gets a DNS name only if its subnet has a ddns.domain.", { rest, noun: "name", filter: false, cellsOf: (n) => [
    n.name, el("a.mono", { href: "#/leases/" + encodeURIComponent(n.address) }, n.address), n.records.join(", ") || "–",
    n.zone || el("span.faint", {}, "answered by the nodes"), n.trouble && [el("span.warn", {}, n.trouble), n.remedy && el("div.faint", {}, n.remedy)],
  ] });
}

const retry = async (again) => await ask("Retry all names that the DNS servers have refused?", [], "Try again", () => post("/v1/names:retry", {})) && again();
