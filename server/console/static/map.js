// The address map: the addresses of a subnet as squares, 256 at a time.
import { all, get } from "./api.js";
import { el, fill, word } from "./dom.js";
import { leasesOf, pageOfSubnet } from "./links.js";

const block = 256;
const number = (address) => address.split(".").reduce((n, part) => n * 256 + Number(part), 0);
const text = (n) => [24, 16, 8, 0].map((shift) => Math.floor(n / 2 ** shift) % 256).join(".");

/** bounds returns the first and the last number of a range, or of a single address. */
function bounds(range) {
  const [first, last = first] = range.split("-").map(number);
  return [first, last];
}

export async function map(place, prefix, parameters) {
  if (prefix.includes(":")) { // An IPv6 subnet has too many addresses for a map.
    location.replace(leasesOf(prefix));
    return;
  }
  const { subnet } = await get("/v1/subnets/" + prefix, { stale: true });
  fill(place.querySelector("h1"), el("a.mono", { href: pageOfSubnet(prefix) }, prefix), " / Address map");
  const pools = subnet.pools.map((p) => bounds(p.range));
  const ranges = { pools, exclusions: subnet.exclude.map(bounds) };
  const begin = number(prefix.split("/")[0]);
  const end = begin + 2 ** (32 - Number(prefix.split("/")[1])) - 1;
  const wanted = parameters.get("from") ? number(parameters.get("from")) : pools[0]?.[0] ?? begin;
  const from = Math.min(Math.max(wanted, begin), end);
  const first = from - from % block;
  const [{ leases }, reservations] = await Promise.all([
    get("/v1/leases", { subnet: `${text(first)}/24`, stale: true, page_size: block }),
    all("/v1/reservations", "reservations", { subnet: prefix, search: text(first).replace(/0$/, ""), stale: true }),
  ]);
  const held = new Map(leases.map((l) => [l.address, l]));
  const reserved = new Map(reservations.map((r) => [r.address, r]));

  const to = (n, title, name) => el("a", { href: `#/map/${prefix}?from=${text(n)}`, "aria-label": name }, title);
  place.append(
    el("div.row", {}, first > begin && to(first - block, "← previous", "Previous 256 addresses"),
      el("strong.mono", {}, `${text(Math.max(first, begin))} – ${text(Math.min(first + block - 1, end))}`),
      first + block <= end && to(first + block, "next →", "Next 256 addresses"),
      el("span.faint", {}, "Pools: ", subnet.pools.map((p, i) => [i ? ", " : "", to(pools[i][0], p.range)]))),
    el("div.map", { role: "group", "aria-label": "Addresses; use the arrow keys to move", onkeydown: move }, Array.from({ length: block }, (_, i) => first + i)
      .filter((n) => n >= begin && n <= end).map((n, i) => square(text(n), n, i > 0, ranges, held, reserved))),
    el("ul.key", {}, [["free", "free"], ["bound", "bound"], ["offered", "offered"], ["resting", "released or expired"],
      ["declined", "declined"], ["reserved", "reserved"], ["excluded", "excluded"], ["outside", "in no pool"]]
      .map(([name, title]) => el("li", {}, el("i." + name, {}), title))));
}

/** move handles the arrow keys. The whole map is a single tab stop. */
function move(event) {
  const squares = [...event.currentTarget.children];
  const to = squares[squares.indexOf(event.target) + { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -16, ArrowDown: 16 }[event.key]];
  if (!to) return;
  event.preventDefault();
  event.target.tabIndex = -1;
  to.tabIndex = 0;
  to.focus();
}

function square(address, n, skipped, { pools, exclusions }, held, reserved) {
  const l = held.get(address);
  const has = ([first, last]) => n >= first && n <= last;
  const excluded = exclusions.some(has);
  const status = l ? word(l.status, "LEASE_STATUS_") : excluded ? "excluded" : pools.some(has) ? "free" : "outside";
  const kind = ["released", "expired"].includes(status) ? (excluded ? "excluded" : "resting") : status;
  const who = l?.hostname || l?.hardware_address || reserved.get(address)?.hostname || "";
  const title = [address, status === "outside" ? "in no pool" : status, l && excluded && "excluded", reserved.has(address) && "reserved", who].filter(Boolean).join(", ");
  return el("a", { href: "#/leases/" + address, class: kind + (reserved.has(address) ? " reserved" : ""), title, "aria-label": title, tabindex: skipped && -1 }, n % block);
}
