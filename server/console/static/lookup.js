// Requests for things that may not exist. A browser logs each answer 404 as an error, so these functions
// first ask a list, which may be empty.
import { contains } from "./addresses.js";
import { all, get, hasStatus, known, Refused } from "./api.js";

/** @typedef {import("./api.js").Message} Message */

/**
 * orMissing returns the answer to a request, or an empty message if the object does not exist.
 * @type {(request: Promise<Message>) => Promise<Message>}
 */
const orMissing = (request) => request.catch((e) => (hasStatus(e, 404) ? {} : Promise.reject(e)));

/**
 * hasLease reports whether an address or a prefix has a lease, or lies in a delegated prefix that has one.
 * @type {(what: string, signal?: AbortSignal) => Promise<boolean>}
 */
async function hasLease(what, signal) {
  const six = what.includes(":");
  const subnet = what.includes("/") ? what : `${what}/${six ? 128 : 32}`;
  const covers = (/** @type {Message} */ l) => contains(l.address, what);
  if ((await known("/v1/leases", { subnet, page_size: 1 }, signal)).leases.some(covers)) return true;
  if (!six) return false;
  // The list omits a delegated prefix that begins before the address.
  const { devices } = await get("/v1/devices", { search: what }, signal);
  return devices.some((/** @type {Message} */ d) => d.leases.some(covers));
}

/**
 * leaseAt returns the GetLeaseResponse for an address or a prefix, or an empty message if it has no lease.
 * @type {(what: string, signal?: AbortSignal) => Promise<Message>}
 */
export async function leaseAt(what, signal) {
  // If the list refuses the text, the call for one lease says best what is wrong with it.
  const worthAsking = await hasLease(what, signal).catch((e) => hasStatus(e, 400) || Promise.reject(e));
  return worthAsking ? orMissing(known("/v1/leases/" + encodeURIComponent(what), {}, signal)) : {};
}

/**
 * subnetLoader returns a function that loads the subnet with a prefix or a name, and that throws if the
 * subnet is not configured. The list of subnets has no filter and can be long, so the function reads the list
 * only after a new revision.
 * @type {(name: string) => (signal?: AbortSignal) => Promise<any>}
 */
export function subnetLoader(name) {
  let revision = "";
  let prefix = "";
  let missing = false;
  return async (signal) => {
    const { revision: now } = await get("/v1/subnets", { page_size: 1, stale: true }, signal);
    if (now !== revision) {
      const list = prefix ? await all("/v1/subnets", "subnets", { stale: true }, signal) : undefined;
      missing = list?.every((s) => s.prefix !== prefix) ?? false;
      revision = now;
    }
    const path = "/v1/subnets/" + encodeURIComponent(name);
    const { subnet } = missing ? {} : await orMissing(get(path, { stale: true }, signal));
    missing = !subnet;
    if (missing) throw new Refused(404, { message: `The subnet ${name} is not configured.` });
    prefix = subnet.prefix;
    return subnet;
  };
}
