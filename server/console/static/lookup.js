// Loads what the page of one subnet shows, without the list of all subnets.
import { isPrefix } from "./addresses.js";
import { get, pathOf, Refused } from "./api.js";
import { fold } from "./find.js";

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
