// The address map: the addresses of a subnet as squares, 256 at a time.
import { all, get } from "./api.js";
import { el, fill, word } from "./dom.js";
import { leasesOf, pageOfSubnet } from "./links.js";
import { subnetLoader } from "./lookup.js";
import { view } from "./view.js";

/** @typedef {import("./api.js").Message} Message */

const block = 256;
/** @type {(address: string) => number} */
const number = (address) => address.split(".").reduce((n, part) => n * 256 + Number(part), 0);
/** @type {(n: number) => string} */
const text = (n) => [24, 16, 8, 0].map((shift) => Math.floor(n / 2 ** shift) % 256).join(".");

/**
 * bounds returns the first and the last number of a range, or of a single address.
 * @type {(range: string) => number[]}
 */
function bounds(range) {
  const [first, last = first] = range.split("-").map(number);
  return [first, last];
}

/** @type {import("./links.js").Page} */
export function map(place, name, parameters, left) {
  const body = el("div", {});
  place.append(body);
  const loadSubnet = subnetLoader(name);
  view(body, left,
    async (signal) => load(await loadSubnet(signal), parameters.get("from"), signal),
    (data) => {
      const { prefix } = data.subnet;
      if (!data.shown) return location.replace(leasesOf(prefix)); // An IPv6 subnet has too many addresses.
      fill(place.children[0], el("a.mono", { href: pageOfSubnet(prefix) }, prefix), " / Address map");
      return mapOf(data.subnet, data.shown);
    },
  );
}

/** @typedef {{prefix: string, pools: Message[], exclude: string[]}} Subnet */
/**
 * @typedef {{begin: number, end: number, first: number, leases: Message[], reservations: Message[]}} Block
 */

/**
 * load returns a subnet, and the block that contains the address from.
 * @param {Subnet} subnet
 * @param {string | null} from
 * @param {AbortSignal} signal
 * @returns {Promise<{subnet: Subnet, shown?: Block}>}
 */
async function load(subnet, from, signal) {
  if (subnet.prefix.includes(":")) return { subnet };
  const [address, length] = subnet.prefix.split("/");
  const begin = number(address);
  const end = begin + 2 ** (32 - Number(length)) - 1;
  const wanted = number(from ?? subnet.pools[0]?.range.split("-")[0] ?? address) || begin;
  const inside = Math.min(Math.max(wanted, begin), end);
  const first = inside - (inside % block);
  const search = text(first).replace(/0$/, "");
  const [{ leases }, reservations] = await Promise.all([
    get("/v1/leases", { subnet: `${text(first)}/24`, stale: true, page_size: block }, signal),
    all("/v1/reservations", "reservations", { subnet: subnet.prefix, search, stale: true }, signal),
  ]);
  return { subnet, shown: { begin, end, first, leases, reservations } };
}

/** @type {(subnet: Subnet, shown: Block) => HTMLElement[]} */
function mapOf(subnet, { begin, end, first, leases, reservations }) {
  const held = new Map(leases.map((l) => [l.address, l]));
  const reserved = new Map(reservations.map((r) => [r.address, r]));
  const numbers = Array.from({ length: block }, (_, i) => first + i).filter((n) => n >= begin && n <= end);
  const squares = numbers.map((n) => square(n, subnet, held.get(text(n)), reserved.get(text(n))));
  const focused = document.activeElement?.getAttribute("href");
  (squares.find((a) => a.getAttribute("href") === focused) ?? squares[0]).tabIndex = 0;
  /** @type {(n: number, title: string, name?: string) => HTMLElement} */
  const to = (n, title, name) =>
    el("a", { href: `#/map/${subnet.prefix}?from=${text(n)}`, "aria-label": name }, title);
  return [
    el("div.row", {},
      first > begin && to(first - block, "← previous", "Previous 256 addresses"),
      el("strong.mono", {}, `${text(Math.max(first, begin))} – ${text(Math.min(first + block - 1, end))}`),
      first + block <= end && to(first + block, "next →", "Next 256 addresses"),
      el("span.faint", {}, "Pools: ",
        subnet.pools.map((p, i) => [i ? ", " : "", to(bounds(p.range)[0], p.range)]))),
    el("div.map",
      { role: "group", "aria-label": "Addresses; use the arrow keys to move", onkeydown: move },
      squares),
    el("ul.key", {},
      [
        ["free", "free"],
        ["bound", "bound"],
        ["offered", "offered"],
        ["resting", "released or expired"],
        ["declined", "declined"],
        ["reserved", "reserved"],
        ["excluded", "excluded"],
        ["closed", "in a closed pool"],
        ["outside", "in no pool"],
      ].map(([name, title]) => el("li", {}, el("i." + name, {}), title)),
    ),
  ];
}

/**
 * move handles the arrow keys. The whole map is a single tab stop.
 * @type {(event: KeyboardEvent & {target: HTMLElement, currentTarget: HTMLElement}) => void}
 */
function move(event) {
  const squares = [...event.currentTarget.children];
  const by = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -16, ArrowDown: 16 }[event.key];
  const to = by && squares[squares.indexOf(event.target) + by];
  if (!(to instanceof HTMLElement)) return;
  event.preventDefault();
  event.target.tabIndex = -1;
  to.tabIndex = 0;
  to.focus();
}

/** @type {(n: number, subnet: Subnet, lease?: Message, reservation?: Message) => HTMLElement} */
function square(n, subnet, l, r) {
  const has = (/** @type {string} */ range) => n >= bounds(range)[0] && n <= bounds(range)[1];
  const excluded = subnet.exclude.some(has);
  const pool = subnet.pools.find((p) => has(p.range));
  const unused = excluded ? "excluded" : !pool ? "outside" : pool.closed ? "closed" : "free";
  const status = l ? word(l.status, "LEASE_STATUS_") : unused;
  const kind = ["released", "expired"].includes(status) ? (excluded ? "excluded" : "resting") : status;
  const who = l?.hostname || l?.hardware_address || r?.hostname;
  const words = { outside: "in no pool", closed: "in a closed pool" }[status] ?? status;
  const title = [text(n), words, l && excluded && "excluded", r && "reserved", who]
    .filter(Boolean)
    .join(", ");
  const attributes = { href: "#/leases/" + text(n), title, "aria-label": title, tabindex: -1 };
  return el("a", { ...attributes, class: kind + (r ? " reserved" : "") }, n % block);
}
