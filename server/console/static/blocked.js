// Reserved addresses that their devices cannot get, and the statement that frees them: the old device is
// gone.
import { cluster, may, pathOf } from "./api.js";
import { ask } from "./dialog.js";
import { capitalised } from "./doctor.js";
import { el, fill } from "./dom.js";
import { pageOf } from "./links.js";
import { mayAt } from "./rights.js";
import { when } from "./times.js";

/**
 * @typedef {object} Blocked A BlockedAddress of the API.
 * @property {string} address
 * @property {string} cause
 * @property {string} holder
 * @property {string} client
 * @property {string} until_time
 * @property {string} reason
 * @property {string} remedy
 * @property {string} other_address
 * @property {boolean} holder_bound
 * @property {Blocked} [blocked_prefix]
 */

const meaning =
  "the old device is off or was reinstalled. If the device has no IPv6 address, it is enough that it has " +
  "taken its new IPv4 address. " +
  "A DHCPv6 client keeps its old address next to the new one. If the statement is wrong, two devices may " +
  "use the same address.";

/** @param {Blocked} b */
const isBooked = (b) => b.cause === "BLOCK_CAUSE_BOOKED";

/**
 * blocksOf returns the blocks of the address and the prefix of a reservation.
 * @param {{blocked?: Blocked}} [r]
 * @returns {Blocked[]}
 */
export const blocksOf = (r) => [r?.blocked, r?.blocked?.blocked_prefix].filter((b) => !!b);

/** @param {Blocked} b */
export const reasonOf = (b) => capitalised(b.reason) + ".";

/** @param {Blocked} b */
export const answerOf = (b) => reasonOf(b) + (b.remedy && ` ${capitalised(b.remedy)}.`);

/**
 * blockedLine marks a row of a list. The page of the address has the whole answer.
 * @param {Blocked} b
 */
export const blockedLine = (b) =>
  el("div.warn",
    { title: reasonOf(b) },
    "Blocked",
    isBooked(b) && ` by ${b.holder}`,
    b.until_time && ` until ${when(b.until_time)}`,
    ". ",
    el("a", { href: pageOf(b.address) }, "What to do"));

/**
 * forForm replaces the command in a warning about b with the check box of goneFields.
 * @param {string} warning
 * @param {Blocked} [b]
 */
export const forForm = (warning, b) =>
  b?.remedy && isBooked(b)
    ? warning.replace(b.remedy,
        "if the old device no longer uses the address, check “The old device is gone”")
    : warning;

/**
 * forStatement replaces the command in a warning about b, a block that the check box does not free.
 * @param {string} warning
 * @param {Blocked} [b]
 */
export const forStatement = (warning, b) =>
  b?.remedy && isBooked(b)
    ? warning.replace(b.remedy,
        "this may be another device, so its lease stays. If that device is gone too, free the address " +
          "on its page")
    : warning;

/** @type {(name: string, value: string, text: string) => HTMLElement} */
const checkBox = (name, value, text) =>
  el("label", {}, el("input.check", { type: "checkbox", name, value }), text);

/**
 * withoutNodes creates the check box that frees an address without the members that are not responding. It
 * stays empty if all members respond.
 */
function withoutNodes() {
  const place = el("div.without-nodes", {});
  offerWithoutNodes(place);
  return place;
}

/** followMembers updates the check boxes of the open form, because a member can fail or return meanwhile. */
export function followMembers() {
  for (const place of document.querySelectorAll(".without-nodes"))
    offerWithoutNodes(/** @type {HTMLElement} */ (place));
}

/** @param {HTMLElement} place */
function offerWithoutNodes(place) {
  /** @type {{name: string, alive: boolean}[]} */
  const nodes = cluster.status?.nodes ?? [];
  const names = nodes.filter((n) => !n.alive).map((n) => n.name);
  if (place.dataset.names === names.join(" ")) return;
  place.dataset.names = names.join(" ");
  fill(place);
  if (!names.length) return;
  const members = `${names.join(" and ")}, which ${names.length > 1 ? "are" : "is"} not responding`;
  const offer = `Free the address without ${members}. ` +
    "The old device stays off until its booking and grace period end.";
  fill(place,
    may("ROLE_ADMINISTRATOR")
      ? checkBox("without_nodes", names.join(" "), offer)
      : el("p.warn", {}, `Only an administrator can free an address without ${members}.`));
}

/** goneFields creates the check boxes of the statement. They are never checked in advance. */
export const goneFields = () =>
  el("div.whole.gone", {},
    checkBox("old_device_gone", "true", "The old device is gone: free its address now"),
    el("span.hint", {}, capitalised(meaning)),
    withoutNodes());

/**
 * statementOf returns the fields of a request for the form data of goneFields.
 * @param {Record<string, string>} values
 */
export const statementOf = (values) =>
  values.old_device_gone
    ? { old_device_gone: true, without_nodes: values.without_nodes?.split(" ") ?? [] }
    : {};

/**
 * cautions returns what the user must know before leases are deleted, in the form of the API's warnings.
 * @param {Blocked[]} freed
 * @param {Record<string, string>} values
 */
export const cautions = (freed, values) =>
  freed.flatMap((b) => [
    ...(b.holder_bound
      ? [
          `the old device ${b.holder} has not released ${b.address}: make sure that it no longer uses ` +
            `the address`,
        ]
      : []),
    ...(values.without_nodes
      ? [
          `the old device ${b.holder} must stay off ` +
            `${b.until_time ? "until " + when(b.until_time) : "permanently"}`,
        ]
      : []),
  ]);

/**
 * freeButton creates the button that deletes the leases that block a device, if there are any and the user's
 * role allows it.
 * @param {Blocked[]} blocked
 */
export function freeButton(blocked) {
  const booked = blocked.filter((b) => isBooked(b) && mayAt("ROLE_OPERATOR", b.address));
  const addresses = booked.map((b) => b.address).join(" and ");
  /** @type {import("./dialog.js").Act} */
  const free = async (values, send) => {
    const request = { force: true, without_nodes: values.without_nodes?.split(" ") };
    /** @type {(b: Blocked, dry: boolean) => Promise<unknown>} */
    const remove = (b, dry) =>
      send.remove(pathOf("leases", b.address), {
        ...request,
        expected_client: b.client || "-",
        validate_only: dry,
      });
    for (const b of booked) await remove(b, true);
    for (const b of booked) await remove(b, false);
    return `The old lease of ${addresses} was deleted. Restart the reserved device.`;
  };
  const onclick = () =>
    ask(
      `Free ${addresses}?`,
      [
        booked.map((b) => el("p", {}, reasonOf(b))),
        cautions(booked, {}).map((text) => el("p.warn", {}, capitalised(text) + ".")),
        el("p", {}, `Confirm that ${meaning}`),
        el("p", {}, "Then restart the reserved device."),
        withoutNodes(),
      ],
      "Free",
      free,
      true);
  return booked.length > 0 && el("p", {}, el("button", { onclick }, "The old device is gone…"));
}
