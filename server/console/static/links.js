// The links between the pages.

/**
 * A Page fills place, and keeps it current until left is aborted. rest is the part of the path after the
 * page's name.
 * @typedef {(place: HTMLElement, rest: string, parameters: URLSearchParams, left: AbortSignal) => void} Page
 */

/**
 * routeOf splits the fragment of a URL. A broken escape such as a single % stands for itself.
 * @param {string} hash
 */
export function routeOf(hash) {
  const [path, parameters] = hash.replace(/^#\/?/, "").split("?");
  const [name, ...rest] = path.split("/");
  return { name, rest: decoded(rest.join("/")), parameters: new URLSearchParams(parameters) };
}

/** @param {string} text */
function decoded(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/**
 * go opens a page.
 * @param {string} hash
 */
export function go(hash) {
  location.hash = hash;
}

/**
 * deviceOf returns the link to the device that a text finds.
 * @param {string} what
 */
export const deviceOf = (what) => "#/device/" + encodeURIComponent(what);

/**
 * pageOf returns the link to the page of an address, or of a delegated prefix.
 * @param {string} address
 */
export const pageOf = (address) => "#/leases/" + encodeURIComponent(address);

/** @param {Record<string, any>} node */
export const pageOfNode = (node) => "#/nodes/" + node.id;

/** @param {string} prefix */
export const pageOfSubnet = (prefix) => "#/subnets/" + prefix;

/**
 * pageOfPool returns the link to a pool on the page of its subnet.
 * @type {(prefix: string, range: string) => string}
 */
export const pageOfPool = (prefix, range) => `${pageOfSubnet(prefix)}?pool=${range}`;

/**
 * devicesOf returns the link to the list of devices, with filters such as subnet and state.
 * @param {Record<string, string | undefined>} filters
 */
export const devicesOf = (filters) =>
  "#/devices?" +
  new URLSearchParams(Object.entries(filters).flatMap(([name, value]) => (value ? [[name, value]] : [])));

/**
 * leasesOf returns the link to the leases of a subnet.
 * @param {string} prefix
 */
export const leasesOf = (prefix) => "#/leases?subnet=" + prefix;
