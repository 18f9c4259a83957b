// Loads what the page of one subnet or one address shows, without the list of all subnets.
import { contains, inRange, isPrefix } from "./addresses.js";
import { all, get, hasStatus, known, orEmpty, pathOf, Refused } from "./api.js";
import { fold } from "./find.js";
import { rarely } from "./refresh.js";

/** @typedef {import("./api.js").Message} Message */

/**
 * suggestedSubnets returns the prefixes and names of a few subnets. Subnets that have a text as their name,
 * or that contain it as an address, come first.
 * @type {(text: string, signal: AbortSignal) => Promise<Message[]>}
 */
const suggestedSubnets = async (text, signal) =>
  (await get("/v1/suggestions", { search: text }, signal)).subnets;

/** @type {(prefix: string, signal: AbortSignal) => Promise<any>} */
const subnetAt = async (prefix, signal) =>
  (await get(pathOf("subnets", prefix), { stale: true }, signal)).subnet;

/**
 * prefixNamed returns the prefix of the subnet with a name. The name cannot be sent in a path, because the
 * node would read an ending such as :usage as another call.
 * @type {(name: string, signal: AbortSignal) => Promise<string>}
 */
async function prefixNamed(name, signal) {
  const similar = (await suggestedSubnets(name, signal)).filter((s) => fold(s.name) === fold(name));
  const exact = similar.filter((s) => s.name === name);
  const prefixes = (exact.length ? exact : similar).map((s) => s.prefix);
  if (prefixes.length === 1) return prefixes[0];
  const message = prefixes.length
    ? `Several subnets have the name “${name}”: use one of ${prefixes.join(", ")}.`
    : `No subnet has the name “${name}”.`;
  throw new Refused(404, { message });
}

/**
 * subnetLoader returns a function that loads the subnet with a prefix or a name. Once the function has found
 * a name, it follows the prefix, because the name can change.
 * @type {(name: string) => (signal: AbortSignal) => Promise<any>}
 */
export function subnetLoader(name) {
  let prefix = isPrefix(name) ? name : "";
  return async (signal) => {
    prefix ||= await prefixNamed(name, signal);
    return subnetAt(prefix, signal);
  };
}

/**
 * reservedAround returns the reserved prefix that contains an IPv6 address or prefix. The node searches only
 * for texts, so this function finds the prefixes that share up to three leading groups with the address.
 * @type {(address: string, signal: AbortSignal) => Promise<string | undefined>}
 */
async function reservedAround(address, signal) {
  const search = address.match(/^([1-9a-f]\w*:){1,3}/)?.[0];
  if (!search) return undefined;
  const found = await all("/v1/reservations", "reservations", { search, stale: true }, signal);
  return found.find((r) => r.prefix && contains(r.prefix, address))?.prefix;
}

/** @typedef {{exclusion?: string, inPool?: boolean, reservedPrefix?: string}} Place */

/**
 * placeOf returns what the configuration says about an address.
 * @type {(address: string, signal: AbortSignal) => Promise<Place>}
 */
async function placeOf(address, signal) {
  const reservedPrefix = await reservedAround(address, signal);
  const suggested = isPrefix(address) ? [] : await suggestedSubnets(address, signal);
  const around = suggested.find((s) => contains(s.prefix, address));
  if (!around) return { reservedPrefix };
  /** @type {{exclude: string[], pools: Message[]}} */
  const { exclude, pools } = await subnetAt(around.prefix, signal);
  const exclusion = exclude.find((range) => inRange(range, address));
  const inPool = !exclusion && pools.some((p) => inRange(p.range, address));
  return { exclusion, inPool, reservedPrefix };
}

/**
 * @typedef {object} Address What is known about an address or a delegated prefix.
 * @property {Message} [lease] its lease, or the lease of the prefix that contains it
 * @property {Message} [heard] the last message of the client of that lease
 * @property {any} [reservation] its reservation, or the reservation of the prefix that contains it
 * @property {string} [exclusion] the excluded range that contains it; only without a lease
 * @property {boolean} [inPool] only without a lease
 * @property {boolean} [containsLeases] only for a prefix without a lease
 */

/**
 * addressLoader returns a function that loads what is known about an address in its canonical spelling.
 * @type {(address: string) => (signal: AbortSignal) => Promise<Address>}
 */
export function addressLoader(address) {
  const loadPlace = rarely((signal) => placeOf(address, signal));
  /** @type {(key: string, signal: AbortSignal) => Promise<Message | undefined>} */
  const reservationAt = async (key, signal) => {
    const { reservations } = await known("/v1/reservations", { search: key }, signal);
    return reservations.find((/** @type {Message} */ r) => r.address === key || r.prefix === key);
  };
  return async (signal) => {
    const { lease, last_message: heard } = await orEmpty(known(pathOf("leases", address), {}, signal));
    if (lease) return { lease, heard, reservation: await reservationAt(lease.address, signal) };
    // A node that has restarted without a quorum may know reservations, but no subnets.
    /** @type {Place} */
    const place = await loadPlace(signal).catch((e) => (hasStatus(e, 503) ? {} : Promise.reject(e)));
    const { exclusion, inPool, reservedPrefix } = place;
    const reservation = await reservationAt(reservedPrefix ?? address, signal);
    if (!isPrefix(address)) return { reservation, exclusion, inPool };
    const { leases } = await known("/v1/leases", { subnet: address, page_size: 1 }, signal);
    return { reservation, containsLeases: leases.length > 0 };
  };
}
