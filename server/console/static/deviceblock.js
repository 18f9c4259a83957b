// Blocking a device, the list of blocked devices, and the way back. The node writes the change, and says what
// it means.
import { all, consult, may } from "./api.js";
import { ask } from "./dialog.js";
import { el, field } from "./dom.js";
import { deviceOf } from "./links.js";
import { manual } from "./manual.js";
import { preview } from "./preview.js";
import { perform } from "./results.js";
import { changeOf } from "./subnetforms.js";
import { table } from "./table.js";
import { view } from "./view.js";

/**
 * @typedef {object} Block A DeviceBlock of the API.
 * @property {string} class
 * @property {string[]} hardware_addresses
 * @property {string[]} duids
 * @property {string} reason
 * @property {string} key
 * @property {string} name
 */

/**
 * @typedef {{key: string, name: string, hardware_address: string, duid: string, block?: Block}} Device A
 *   Device of the API.
 */

const mayBlock = () => may("ROLE_EDITOR", true);

/**
 * drafted returns the argument of preview for a DraftDeviceBlockRequest. If another revision comes first,
 * the node writes the change again, because two texts that both add the first block cannot be merged.
 * @param {object} request
 * @param {string} name of the device
 * @param {"Block" | "Unblock"} action
 * @returns {Promise<import("./preview.js").Change>}
 */
async function drafted(request, name, action) {
  /** @type {{source: string, revision: string, notes: string[], comment: string}} */
  const draft = await consult("/v1/devices:draftBlock", request);
  const change = await changeOf(draft);
  return {
    ...change,
    title: `${action} ${name}?`,
    action,
    note: draft.notes.map((note) => el("p", {}, note)),
    redraft: () => drafted(request, name, action),
    async apply(fields, send) {
      await send.post("/v1/config:apply", {
        ...change.request,
        ...fields,
        comment: fields.comment || draft.comment,
      });
      return `${name} was ${action.toLowerCase()}ed.`;
    },
  };
}

/**
 * block asks for the reason, and then shows the effects.
 * @param {Device} d
 */
function block(d) {
  const name = d.name || d.key;
  const content = [
    el("p", {}, "No node will answer this device."),
    field("reason", { maxlength: 200, example: "unknown router in room 12" }, "Reason"),
  ];
  return ask(`Block ${name}`, content, "Preview", async ({ reason }) => {
    const change = await drafted({ device: d.key, reason }, name, "Block");
    return () => preview(change);
  });
}

/** @type {(b: Block, name: string) => HTMLElement | false} */
function unblockButton(b, name) {
  const onclick = () =>
    perform("Preparing the preview…", async () => {
      const change = await drafted({ device: b.class, unblock: true }, name, "Unblock");
      return () => preview(change);
    });
  return mayBlock() && el("button", { "aria-label": `Unblock ${name}`, onclick }, "Unblock…");
}

/**
 * blockButton creates the button that blocks or unblocks a device, if the user may do that.
 * @param {Device} d
 */
export function blockButton(d) {
  if (d.block) return unblockButton(d.block, d.name || d.key);
  const identified = Boolean(d.hardware_address || d.duid);
  return mayBlock() && identified && el("button", { onclick: () => block(d) }, "Block…");
}

/** @param {Block} b */
const identifiersOf = (b) => [...b.hardware_addresses, ...b.duids.map((duid) => "duid:" + duid)];

/**
 * blockNotice says that a device is blocked, and why.
 * @param {Block} b
 */
export const blockNotice = (b) =>
  el("div.problem.device-block", {},
    el("p", {}, el("strong", {}, "This device is blocked"), b.reason ? [": ", el("bdi", {}, b.reason)] : "."),
    el("p", {}, "No node answers ",
      el("span.mono", {}, identifiersOf(b).join(", ")),
      ". ",
      el("a", { href: "#/blocked" }, "All blocked devices")));

/**
 * blockedDevices shows the list of blocked devices.
 * @type {import("./links.js").Page}
 */
export function blockedDevices(place, _, __, left) {
  const body = el("div.device-block", {});
  const cellsOf = (/** @type {Block} */ b) => [
    el(b.name ? "a" : "a.mono", { href: deviceOf(b.key) }, el("bdi", {}, b.name || b.key)),
    el("span.mono", {}, identifiersOf(b).join(", ")),
    el("bdi", {}, b.reason),
    unblockButton(b, b.name || b.key),
  ];
  place.append(body,
    el("p.faint", {},
      "To block a device, find it in the search field at the top. ",
      manual("operations/classes.md#blocking-a-device", "What a block means")));
  view(body, left,
    (signal) => all("/v1/devices:blocks", "blocks", {}, signal),
    (blocks) =>
      table("Blocked devices", ["Name", "Identifiers", "Reason", ""], blocks, "No device is blocked.", {
        noun: "device",
        cellsOf,
      }),
  );
}
