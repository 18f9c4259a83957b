// What an account that is restricted to subnets may change. The node decides. These rules only keep the pages
// from offering what the node would refuse.
import { contains } from "./addresses.js";
import { may, me } from "./api.js";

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
export const mayIn = (role, subnet) =>
  mayWhere(role, (own) => contains(own, subnet) || contains(subnet, own));

/**
 * mayWrite reports whether the user may change the text of a part. No restricted account has the main text.
 * @param {string} part
 */
export const mayWrite = (part) => may("ROLE_EDITOR", true) || (may("ROLE_EDITOR") && me.parts.includes(part));

/** mayWriteAny reports whether the user may change the text of some part. */
export const mayWriteAny = () => may("ROLE_EDITOR", true) || me.parts.some(mayWrite);

/**
 * mayChangeReservation reports whether the user may change or delete a reservation.
 * @param {{address: string, prefix: string, subnet: string}} r
 */
export const mayChangeReservation = (r) =>
  mayAt("ROLE_EDITOR", r.address && !r.prefix && r.subnet !== "global" ? r.address : r.subnet);
