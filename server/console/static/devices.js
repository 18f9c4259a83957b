// The list of devices, with or without an address.
import { all, consult, get, may, query } from "./api.js";
import { reasonOf } from "./blocked.js";
import { ask } from "./dialog.js";
import { ago, count, el, field, fill, many, word } from "./dom.js";
import { labeled } from "./labels.js";
import { deviceOf, pageOf, pageOfSubnet } from "./links.js";
import { readableKey, relayValue } from "./relayids.js";
import { warned } from "./reservations.js";
import { perform } from "./results.js";
import { mayIn } from "./rights.js";
import { search, searchField, subnetChoice } from "./search.js";
import { keepTable } from "./table.js";

/**
 * @typedef {object} Device A ListedDevice of the API.
 * @property {string} key
 * @property {string} name
 * @property {string} state
 * @property {string} reason
 * @property {string[]} addresses
 * @property {string} subnet
 * @property {string} subnet_name
 * @property {string} hardware_address
 * @property {string} manufacturer
 * @property {string} vendor_class
 * @property {string} circuit_id
 * @property {boolean} random_hardware
 * @property {string} last_time
 * @property {boolean} reserved
 * @property {import("./blocked.js").Blocked[]} blocked
 * @property {Record<string, string>} labels
 * @property {import("./deviceblock.js").Block} [block]
 */

/** @typedef {Record<string, string>} Values The data of a form, or the DeviceTotals of the API. */

/** states has the title and the icon of each state, by its name in URLs and totals. */
export const states = {
  with_address: ["With an address", "circle-check"],
  without_address: ["Without an address", "circle-x"],
  inactive: ["Inactive", "moon"],
  never_seen: ["Reserved, never seen", "circle-dashed"],
};

/** @type {Record<string, [string, Record<string, boolean>]>} */
const kinds = {
  reserved: ["reserved", { reserved: true }],
  unreserved: ["not reserved", { reserved: false }],
  random: ["random hardware address", { random_hardware: true }],
};

/** @param {Device} d */
const stateOf = (d) => /** @type {keyof typeof states} */ (word(d.state, "DEVICE_STATE_").replace(" ", "_"));

/** @param {Device} d */
const mayReserve = (d) =>
  (d.addresses.length ? d.addresses : [d.subnet]).some((place) => mayIn("ROLE_EDITOR", place));

/** @param {Device} d */
const labelsOf = (d) => Object.entries(d.labels).map(([key, value]) => `${key}=${value}`);

/**
 * stateCell shows the state of a device. A device that cannot get its reserved address is not green, even if
 * it has another address.
 * @param {Device} d
 */
function stateCell(d) {
  if (d.block)
    return [
      el("span.state.icon.blocked.circle-x", {}, el("span", {}, "Blocked")),
      el("div.faint.reason.device-block", {}, el("bdi", {}, d.block.reason)),
    ];
  const wrong = stateOf(d) === "with_address" && d.blocked.length > 0;
  const [title, icon] = wrong ? ["Without its reserved address", "circle-x"] : states[stateOf(d)];
  return [
    el("span", { class: `state icon ${wrong ? "blocked" : stateOf(d)} ${icon}` }, el("span", {}, title)),
    d.blocked.length
      ? d.blocked.map((b) =>
          el("div.faint.reason", {}, reasonOf(b), " ", el("a", { href: deviceOf(d.key) }, "What to do")))
      : d.reason && el("div.faint.reason", {}, d.reason),
  ];
}

/**
 * detail shows a text from the network below the value of a cell.
 * @param {string} title
 * @param {string} [text]
 */
const detail = (title, text) =>
  text && el("div.faint", {}, el("span.clipped", { title: `${title}: ${text}` }, text));

/**
 * Each column after the name has a title, the field by which the node sorts it, and its cell.
 * @type {[string, string, (d: Device) => unknown][]}
 */
const columns = [
  [
    "Addresses",
    "address",
    (d) => d.addresses.map((a) => el("div", {}, el("a.mono", { href: pageOf(a) }, a))),
  ],
  [
    "Subnet",
    "subnet",
    (d) => [
      d.subnet &&
        el(
          d.subnet_name ? "a" : "a.mono",
          { href: pageOfSubnet(d.subnet), title: d.subnet },
          d.subnet_name || d.subnet),
      detail("Circuit", relayValue(d.circuit_id)),
    ],
  ],
  [
    "=Manufacturer",
    "manufacturer",
    (d) => [
      d.random_hardware
        ? el("span.faint.icon.shuffle",
            { title: "The hardware address is locally administered, and may change." },
            "random address")
        : el("span.clipped", { title: d.manufacturer }, d.manufacturer),
      d.name && el("div.mono.faint", {}, d.hardware_address),
      detail("Vendor class", d.vendor_class),
    ],
  ],
  ["Last seen", "last_time", (d) => d.last_time && ago(d.last_time)],
  ["State", "state", stateCell],
];

/**
 * devices shows the list. Its filters and its order are in the URL.
 * @type {import("./links.js").Page}
 */
export function devices(place, _, parameters, left) {
  const hidden = (/** @type {string} */ name) =>
    el("input", { type: "hidden", name, value: parameters.get(name) });
  const order = hidden("order_by");
  const form = el("form.row", { role: "search" },
    searchField(parameters, "Search devices", "Name, address, MAC, manufacturer, vendor class or label"),
    subnetChoice(parameters.get("subnet"), left),
    el("select",
      { name: "kind", "aria-label": "Kind of device" },
      el("option", { value: "" }, "all kinds"),
      Object.entries(kinds).map(([value, [title]]) =>
        el("option", { value, selected: parameters.get("kind") === value }, title))),
    hidden("state"),
    order);
  const chosen = selection();
  search(place, form, left, (wanted, found, signal) => {
    const none = Object.values(wanted).some(Boolean) ? "No matching devices." : "No device has asked yet.";
    const titles = ["Name", ...columns.map(([title]) => title)];
    keepTable(found, signal, "Devices", titles, none, listOf(wanted, order, chosen));
  });
}

/** @type {Record<string, (d: Device) => unknown>} */
const csv = {
  name: (d) => d.name,
  addresses: (d) => d.addresses.join(" "),
  subnet: (d) => d.subnet,
  subnet_name: (d) => d.subnet_name,
  hardware_address: (d) => d.hardware_address,
  manufacturer: (d) => d.manufacturer,
  last_time: (d) => d.last_time,
  state: stateOf,
  reason: (d) => d.reason,
  reserved: (d) => d.reserved,
  labels: (d) => labelsOf(d).join(", "),
  circuit_id: (d) => d.circuit_id,
  vendor_class: (d) => d.vendor_class,
};

/**
 * listOf returns the list of the devices that match a search, with their totals.
 * @param {Values} wanted
 * @param {HTMLInputElement} order
 * @param {ReturnType<typeof selection>} chosen
 * @returns {import("./table.js").Remote}
 */
function listOf(wanted, order, chosen) {
  const { state, kind, ...filters } = wanted;
  const request = { ...filters, ...kinds[kind]?.[1], states: state && "DEVICE_STATE_" + state.toUpperCase() };
  const chips = el("div.chips", { role: "group", "aria-label": "States" });
  const gaps = el("div", {});
  /** @type {(name: string, title: string, n: number | string) => unknown} */
  const chip = (name, title, n) =>
    (!name || name === state || Number(n) > 0) &&
    el("a",
      {
        href: "#/devices" + query({ ...wanted, order_by: order.value, state: name }),
        class: name,
        "aria-current": name === state && "true",
      },
      title,
      " ",
      el("b", {}, count(n)));
  return {
    noun: "device",
    fields: ["name", ...columns.map(([, name]) => name)],
    order,
    load: (page, signal) => get("/v1/devices:list", { ...request, ...page }, signal),
    /** @param {{devices: Device[], totals: Values, missing_nodes: string[]}} answer */
    sliceOf({ devices: list, totals, missing_nodes: missing }) {
      const sum = Object.values(totals).reduce((n, more) => n + Number(more), 0);
      fill(chips,
        chip("", "All", sum),
        Object.entries(states).map(([name, [title]]) => chip(name, title, totals[name])));
      fill(gaps,
        missing.map((node) =>
          el("p.warn", {}, `Node ${node}, so devices without an address may be missing.`)));
      chosen.offer(list.filter(mayReserve));
      const rows = list.map((d) => [nameOf(d, chosen), ...columns.map(([, , cell]) => cell(d))]);
      return { rows, total: state ? Number(totals[state]) : sum };
    },
    async lines(sorting) {
      const list = await all("/v1/devices:list", "devices", { ...request, ...sorting });
      return [Object.keys(csv), ...list.map((d) => Object.values(csv).map((value) => value(d)))];
    },
    around(table) {
      table.classList.add("devices");
      if (may("ROLE_EDITOR")) table.querySelector(".totals")?.after(chosen.bar());
      return [chips, gaps, table];
    },
  };
}

/**
 * @param {Device} d
 * @param {ReturnType<typeof selection>} chosen
 */
const nameOf = (d, chosen) =>
  el("div.named", {},
    mayReserve(d) && chosen.box(d),
    el("div", {},
      el(
        d.name ? "a.title" : "a.title.mono",
        { href: deviceOf(d.key), title: d.name },
        el("bdi", {}, d.name || readableKey(d.key))),
      d.reserved && el("span.icon.pin.faint", { role: "img", "aria-label": "reserved", title: "reserved" }),
      labelsOf(d).map((l) => el("span.tag", {}, l))));

/** selection holds the chosen devices, also while the search changes. */
function selection() {
  /** @type {Map<string, Device>} */
  const chosen = new Map();
  /** @type {Device[]} */
  let page = [];
  const mark = () => {
    for (const box of document.querySelectorAll("input.choose"))
      Object.assign(box, { checked: chosen.has(box.getAttribute("value") ?? "") });
    [reserve.hidden, label.hidden] = [!chosen.size, !chosen.size];
    every.textContent = chosen.size ? `Clear ${count(chosen.size)} selected` : "Select this page";
  };
  /** @type {(action: string, content: unknown[]) => Promise<void>} */
  const change = (action, content) =>
    perform("Checking the devices…", async () => {
      const added = [...chosen.values()].filter((d) => !d.reserved).length;
      const effect = added
        ? `${many(added, "device")} will get a reservation. Each keeps its address, or else gets a free ` +
          `address of its subnet.`
        : "All these devices already have a reservation.";
      const keys = [...chosen.keys()];
      const what = many(keys.length, "device");
      await consult("/v1/devices:reserve", { devices: keys, validate_only: true });
      const act = warned(
        (values, dry, send) =>
          send.post("/v1/devices:reserve", {
            devices: keys,
            labels: labeled(values.labels ?? ""),
            validate_only: dry,
          }),
        () => {
          chosen.clear();
          mark();
          return (
            `${what} ${keys.length === 1 ? "was" : "were"} ` +
            `${action === "Label" ? "labelled" : "reserved"}.`
          );
        },
      );
      return () => ask(`${action} ${what}`, [el("p", {}, effect), content], action, act);
    });
  const every = el("button.plain", {
    type: "button",
    onclick: () => {
      if (chosen.size) chosen.clear();
      else for (const d of page) chosen.set(d.key, d);
      mark();
    },
  });
  const reserve = el("button", { type: "button", onclick: () => change("Reserve", []) }, "Reserve…");
  const label = el("button",
    {
      type: "button",
      onclick: () =>
        change("Label", [
          field("labels", { required: true, example: "rack=b12, owner=ada" }, "Labels to add"),
        ]),
    },
    "Label…");
  return {
    offer: (/** @type {Device[]} */ list) => {
      page = list;
    },
    box: (/** @type {Device} */ d) =>
      el("input.choose", {
        type: "checkbox",
        value: d.key,
        checked: chosen.has(d.key),
        "aria-label": `Select ${d.name || readableKey(d.key)}`,
        onchange: () => {
          if (!chosen.delete(d.key)) chosen.set(d.key, d);
          mark();
        },
      }),
    bar() {
      mark();
      return el("div.buttons.selected", {}, every, reserve, label);
    },
  };
}
