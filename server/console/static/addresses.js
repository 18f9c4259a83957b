// Comparisons of addresses, ranges and prefixes of both IP versions.

/**
 * bitsOf returns the network part of an address or a prefix as binary digits, after a mark for its IP
 * version. A text that is neither gives no digits.
 * @param {string} place
 */
function bitsOf(place) {
  const [address, length = "128"] = place.split("/");
  const binary = (/** @type {number[]} */ parts, /** @type {number} */ width) =>
    parts
      .map((n) => n.toString(2).padStart(width, "0"))
      .join("")
      .slice(0, Number(length));
  if (/^[\d.]+$/.test(address)) return "IPv4 " + binary(address.split(".").map(Number), 8);
  const [head, tail = []] = address.split("::").map((half) =>
    half
      .split(":")
      .filter(Boolean)
      .map((group) => parseInt(group, 16)));
  const zeros = 8 - head.length - tail.length;
  return address.includes(":") && zeros >= 0
    ? "IPv6 " + binary([...head, ...Array(zeros).fill(0), ...tail], 16)
    : "";
}

const octet = /(25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)/.source;
const ipv4 = new RegExp(`^(::ffff:)?(?<address>${octet}(\\.${octet}){3})$`, "i");

/**
 * canonical returns an address or a prefix as the node writes it, or "" if a text is neither. A prefix with
 * only one address counts as that address.
 * @param {string} text
 */
export function canonical(text) {
  const [, typed = "", length] = text.trim().match(/^([\da-f.:]+)(?:\/(\d+))?$/i) ?? [];
  const address = typed.match(ipv4)?.groups?.address ?? URL.parse(`http://[${typed}]`)?.hostname.slice(1, -1);
  if (!address) return "";
  const whole = address.includes(":") ? "128" : "32";
  return !length || length === whole ? address : `${address}/${length}`;
}

/** @param {string} text */
export const isPrefix = (text) => text.includes("/") && canonical(text) !== "";

/** @type {(outer: string, inner: string) => boolean} */
export const contains = (outer, inner) => bitsOf(inner).startsWith(bitsOf(outer));

/**
 * inRange reports whether an address lies in a range of the API, which is an address, FIRST-LAST or a prefix.
 * @type {(range: string, address: string) => boolean}
 */
export function inRange(range, address) {
  const [first, last] = range.split("-");
  return last
    ? bitsOf(first) <= bitsOf(address) && bitsOf(address) <= bitsOf(last)
    : contains(first, address);
}
