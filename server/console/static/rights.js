// What an account that is restricted to subnets may change. The node decides. These rules only keep the pages from offering what the node would refuse.
import { may, me } from "./api.js";

/**
 * bitsOf returns the network part of an address or a prefix as binary digits, after a mark for its IP version. A text that is neither gives no digits.
 * @param {string} place
 */
function bitsOf(place) {
  const [address, length = "128"] = place.split("/");
  const binary = (/** @type {number[]} */ parts, /** @type {number} */ width) => parts.map((n) => n.toString(2).padStart(width, "0")).join("").slice(0, Number(length));
  if (/^[\d.]+$/.test(address)) return "IPv4 " + binary(address.split(".").map(Number), 8);
  const [head, tail = []] = address.split("::").map((half) => half.split(":").filter(Boolean).map((group) => parseInt(group, 16)));
  const zeros = 8 - head.length - tail.length;
  return address.includes(":") && zeros >= 0 ? "IPv6 " + binary([...head, ...Array(zeros).fill(0), ...tail], 16) : "";
}

/** @type {(outer: string, inner: string) => boolean} */
const contains = (outer, inner) => bitsOf(inner).startsWith(bitsOf(outer));

/** @type {(role: string, fits: (own: string) => boolean) => boolean} */
const mayWhere = (role, fits) => may(role, true) || (may(role) && me.subnets.some(fits));

/**
 * mayAt reports whether the user has at least the given role for an address, or for the whole of a prefix.
 * @type {(role: string, place: string) => boolean}
 */
export const mayAt = (role, place) => mayWhere(role, (own) => contains(own, place));

/**
 * mayIn reports whether the user has at least the given role for some address of a subnet.
 * @type {(role: string, subnet: string) => boolean}
 */
export const mayIn = (role, subnet) => mayWhere(role, (own) => contains(own, subnet) || contains(subnet, own));

/**
 * mayChangeReservation reports whether the user may change or delete a reservation.
 * @param {{address: string, prefix: string, subnet: string}} r
 */
export const mayChangeReservation = (r) => mayAt("ROLE_EDITOR", r.address && !r.prefix && r.subnet !== "global" ? r.address : r.subnet);
