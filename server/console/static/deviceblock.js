// Blocking a device, the list of blocked devices, and the way back. The node writes the change, and says what it means.
import { all, may, post } from "./api.js";
import { ask, el, field, fill } from "./dom.js";
import { deviceOf } from "./links.js";
import { manual } from "./manual.js";
import { preview } from "./preview.js";
import { changeOf, reported } from "./subnetforms.js";
import { table } from "./table.js";

/**
 * @typedef {object} Block A DeviceBlock of the API.
 * @property {string} class
 * @property {string[]} hardware_addresses
 * @property {string[]} duids
 * @property {string} reason
 * @property {string} key
 * @property {string} name
 */

/** @typedef {{key: string, name: string, hardware_address: string, duid: string, block?: Block}} Device A Device of the API. */

const mayBlock = () => may("ROLE_EDITOR", true);

/**
 * drafted returns the argument of preview for a DraftDeviceBlockRequest.
 * @param {object} request
 */
async function drafted(request) {
  /** @type {{source: string, revision: string, notes: string[], comment: string}} */
  const draft = await post("/v1/devices:draftBlock", request);
  const change = await changeOf(draft);
  const paragraphs = draft.notes.map((note) => el("p", {}, note));
  return { ...change, note: paragraphs, apply: (/** @type {{comment: string}} */ more) => change.apply({ ...more, comment: more.comment || draft.comment }) };
}

/**
 * block asks for the reason, shows the effects, and calls again after the device is blocked.
 * @param {Device} d
 * @param {() => void} again
 */
async function block(d, again) {
  const name = d.name || d.key;
  /** @type {Awaited<ReturnType<typeof drafted>> | undefined} */
  let change;
  const write = async (/** @type {{reason: string}} */ { reason }) => {
    change = await drafted({ device: d.key, reason });
  };
  await ask(`Block ${name}`, [el("p", {}, "No node will answer this device."), field("reason", { maxlength: 200, example: "unknown router in room 12" }, "Reason")], "Preview", write);
  if (change && await preview({ ...change, title: `Block ${name}?`, action: "Block" })) again();
}

/** @type {(b: Block, name: string, again: () => void) => HTMLElement | false} */
const unblockButton = (b, name, again) => mayBlock() && el("button", { "aria-label": `Unblock ${name}`, onclick: () => reported(async () => {
  if (await preview({ ...await drafted({ device: b.class, unblock: true }), title: `Unblock ${name}?`, action: "Unblock" })) again();
}) }, "Unblock…");

/**
 * blockButton creates the button that blocks or unblocks a device, if the user may do that.
 * @param {Device} d
 * @param {() => void} again
 */
export function blockButton(d, again) {
  if (d.block) return unblockButton(d.block, d.name || d.key, again);
  return mayBlock() && Boolean(d.hardware_address || d.duid) && el("button", { onclick: () => block(d, again) }, "Block…");
}

/** @param {Block} b */
const identifiersOf = (b) => [...b.hardware_addresses, ...b.duids.map((duid) => "duid:" + duid)];

/**
 * blockNotice says that a device is blocked, and why.
 * @param {Block} b
 */
export const blockNotice = (b) => el("div.problem.device-block", {}, el("p", {}, el("strong", {}, "This device is blocked"), b.reason ? [": ", el("bdi", {}, b.reason)] : "."),
  el("p", {}, "No node answers ", el("span.mono", {}, identifiersOf(b).join(", ")), ". ", el("a", { href: "#/blocked" }, "All blocked devices")));

/**
 * blockedDevices shows the list of blocked devices.
 * @param {HTMLElement} place
 */
export async function blockedDevices(place) {
  const body = el("div.device-block", {});
  const cellsOf = (/** @type {Block} */ b) => [el(b.name ? "a" : "a.mono", { href: deviceOf(b.key) }, el("bdi", {}, b.name || b.key)),
    el("span.mono", {}, identifiersOf(b).join(", ")), el("bdi", {}, b.reason), unblockButton(b, b.name || b.key, show)];
  const show = async () => fill(body, table("Blocked devices", ["Name", "Identifiers", "Reason", ""], await all("/v1/devices:blocks", "blocks"),
    "No device is blocked.", { noun: "device", cellsOf }));
  place.append(body, el("p.faint", {}, "To block a device, find it in the search field at the top. ", manual("operations/classes.md#blocking-a-device", "What a block means")));
  await show();
}
