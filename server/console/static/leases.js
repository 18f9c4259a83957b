// The lease search, and the page of one address with its history and actions.
import { all, get, hasStatus, known, pathOf } from "./api.js";
import { answerOf, blocksOf, freeButton } from "./blocked.js";
import { ask } from "./dialog.js";
import { ago, count, el, facts, fill, many, person, span, word } from "./dom.js";
import { deviceOf, leasesOf, pageOf, pageOfSubnet } from "./links.js";
import { manual } from "./manual.js";
import { menu } from "./menu.js";
import { relayValue } from "./relayids.js";
import { change, clientOf, end, ownReservationOf, reserve } from "./reservations.js";
import { mayAt, mayChangeReservation } from "./rights.js";
import { lister, search, searchField, subnetChoice } from "./search.js";
import { keepTable, table } from "./table.js";
import { when } from "./times.js";
import { showRefusal, view } from "./view.js";

/** @typedef {import("./api.js").Message} Message */

const families = { ADDRESS_FAMILY_IPV4: "IPv4", ADDRESS_FAMILY_IPV6: "IPv6" };
const statuses = ["bound", "offered", "released", "expired", "declined"];

/** @type {import("./links.js").Page} */
export function leases(place, _, parameters, left) {
  const order = el("input", { type: "hidden", name: "order_by", value: parameters.get("order_by") });
  const text = searchField(parameters, "Search leases",
    "Address, MAC, client ID, DUID, name, circuit or vendor class, or a part of it");
  const form = el("form.row", { role: "search" }, text,
    subnetChoice(parameters.get("subnet"), left),
    el("select",
      { name: "family", "aria-label": "IP version" },
      el("option", { value: "" }, "IPv4 and IPv6"),
      Object.entries(families).map(([value, title]) =>
        el("option", { value, selected: parameters.get("family") === value }, title))),
    el("select",
      { name: "statuses", "aria-label": "Status" },
      el("option", { value: "" }, "any status"),
      statuses
        .map((s) => [s, "LEASE_STATUS_" + s.toUpperCase()])
        .map(([title, value]) =>
          el("option", { value, selected: parameters.get("statuses") === value }, title))),
    order);
  search(place, form, left, (wanted, found, signal) => {
    const filtered = Object.entries(wanted).some(([name, value]) => value && name !== "order_by");
    keepTable(found, signal, "Leases",
      [...columns.map(([title]) => title), ""],
      filtered ? "No matching leases." : "No client has a lease yet.",
      listOf(wanted, order));
  });
  if (matchMedia("(min-width: 640px)").matches) text.focus();
}

/** @type {(text?: string) => unknown} */
const clipped = (text) => text && el("span.clipped", { title: text }, text);

/** @type {(id: string | undefined, text?: string) => unknown} */
const deviceLink = (id, text = id) => id && el("a.mono", { href: deviceOf(id) }, text);

/**
 * cardOf returns the best identifier of the client of a lease.
 * @type {(l: Message) => string}
 */
const cardOf = (l) => l.hardware_address || l.guid || l.client;

// Each column of the list has a title, the field by which the node sorts it, and its cell.
/** @type {[string, string, (l: Message) => unknown][]} */
const columns = [
  ["Address", "address", (l) => el("a.mono", { href: pageOf(l.address) }, l.address)],
  ["Name", "name", (l) => clipped(l.device_name)],
  [
    "Status",
    "status",
    (l) => el(l.from_backup || l.blocked_address ? "span" : "span.tight", {}, statusOf(l)),
  ],
  [
    "Hardware address",
    "hardware_address",
    (l) => [
      deviceLink(cardOf(l)),
      l.vendor_class && el("div.faint", {}, clipped(l.vendor_class)),
    ],
  ],
  ["=Subnet", "subnet", (l) => l.subnet && el("a.mono", { href: pageOfSubnet(l.subnet) }, l.subnet)],
  ["=Circuit", "circuit_id", (l) => clipped(relayValue(l.circuit_id))],
  ["Lease ends", "end_time", (l) => endOf(l)],
  ["=Booked until", "booked_time", (l) => (l.permanent ? "permanent" : ago(l.booked_time))],
];

/**
 * endOf returns the time at which the client's lease ends.
 * @type {(l: Message) => unknown}
 */
const endOf = (l) => (l.end_time ? ago(l.end_time) : l.permanent ? "never" : el("span.faint", {}, "–"));

const csv = [
  "address",
  "status",
  "hostname",
  "reservation_name",
  "hardware_address",
  "client",
  "subnet",
  "circuit_id",
  "remote_id",
  "reserved",
  "start_time",
  "last_time",
  "end_time",
  "booked_time",
  "permanent",
  "vendor_class",
  "guid",
];

/**
 * listOf returns the list of the leases that match a search.
 * @type {(wanted: Message, order: HTMLInputElement) => import("./table.js").Remote}
 */
const listOf = (wanted, order) => ({
  noun: "lease",
  fields: columns.map(([, name]) => name),
  order,
  load: (page, signal) =>
    get("/v1/leases", { ...wanted, ...page, order_by: order.value || "address", stale: true }, signal),
  /** @param {{leases: Message[], totals: Message}} answer */
  sliceOf: ({ leases: list, totals }) => ({
    rows: list.map((l) => [...columns.map(([, , cell]) => cell(l)), rowMenu(l)]),
    total: Number(totals.all),
    summary: statuses
      .filter((s) => Number(totals[s]))
      .map((s) => `${count(totals[s])} ${s}`)
      .join(", "),
  }),
  async lines(sorting) {
    const list = await all("/v1/leases", "leases", { ...wanted, ...sorting, stale: true });
    return [
      csv,
      ...list.map((l) => csv.map((name) => (name === "status" ? word(l.status, "LEASE_STATUS_") : l[name]))),
    ];
  },
  around: (shown) => shown,
});

/** @param {Message} l */
export function rowMenu(l) {
  const where = { subnet: l.subnet, in_pool: Boolean(l.subnet) }; // A list does not name the pools.
  const items = () => leaseActions(l.address, l, l.reserved, where);
  return items().length > 0 && menu(l.address, items);
}

/** @type {(l: Message) => unknown} */
export function statusOf(l) {
  const name = word(l.status, "LEASE_STATUS_");
  return [
    el("span",
      { class: { bound: l.blocked_address ? "warn" : "good", declined: "bad" }[name] ?? "faint" },
      name),
    l.reserved ? " · reserved" : "",
    l.blocked_address &&
      el("span.warn", {}, " instead of ",
        el("a.mono", { href: pageOf(l.blocked_address) }, l.blocked_address)),
    l.from_backup ? " · from the backup, not renewed yet" : "",
  ];
}

/**
 * lease shows the page of an address.
 * @type {import("./links.js").Page}
 */
export function lease(place, address, _, left) {
  fill(place.children[0], el("a", { href: "#/leases" }, "Leases"), " / ", el("span.mono", {}, address));
  const body = el("div", {});
  const history = el("div", {});
  place.append(body, history);
  view(body, left, (signal) => known("/v1/addresses:find", { address }, signal), sectionsOf);
  // The body shows the refusal of a wrong address.
  keepHistory(history, left, { address }, { failed: (e) => hasStatus(e, 400) || showRefusal(history)(e) });
}

/** @type {(found: Message) => unknown} */
function sectionsOf(found) {
  const { address, lease: l, reservation: r, last_message: heard, exclusion } = found;
  if (found.contains_leases && !r) {
    return el("p", {}, "Clients have or had parts of this prefix. ",
      el("a", { href: leasesOf(address) }, "Show their leases"));
  }
  return [
    exclusion &&
      !l &&
      el("p.warn", {}, `The pools exclude ${exclusion}, so a device may have this address without a lease.`),
    blocksOf(r).map((b) => el("div.problem", {}, el("p", {}, answerOf(b)), freeButton([b]))),
    heard && el("p", {}, el("strong", {}, heard.summary)),
    l || r ? factsOf(address, l, r) : el("p.faint", {}, unused, !found.subnet && outside),
    actions(l?.address ?? address, found),
  ];
}

const unused = "No client has this address.";
const outside = " No configured subnet contains it.";

/** @type {(time?: string) => unknown} */
const both = (time) => time && [ago(time), el("span.faint", {}, ` · ${when(time)}`)];

/** @type {(address: string, l?: Message, r?: Message) => HTMLElement} */
function factsOf(address, l, r) {
  const reserved = [
    "Reserved for",
    r && [el("span.mono", {}, clientOf(r)), r.hostname && ` · ${r.hostname}`],
  ];
  const unit = l?.address ?? (r?.address === address ? address : r?.prefix);
  const prefix = ["Prefix", unit !== address && el("a.mono", { href: pageOf(unit) }, unit)];
  if (!l) return facts([["Status", unused], prefix, reserved]);
  return facts([
    ["Status", statusOf(l)],
    ["Name", l.device_name],
    ["Hardware address", deviceLink(l.hardware_address)],
    ["GUID", deviceLink(l.guid)],
    ["Vendor class", l.vendor_class],
    prefix,
    ["Client", !l.client.startsWith("hw:") && deviceLink(l.client)],
    reserved,
    ["Circuit", relayValue(l.circuit_id)],
    ["Remote ID", relayValue(l.remote_id)],
    ["Subnet", l.subnet && el("a.mono", { href: pageOfSubnet(l.subnet) }, l.subnet)],
    ["Since", both(l.start_time)],
    ["Last change", l.client && both(l.last_time)],
    ["Lease time", l.client && l.lease_time && span(l.lease_time)],
    ["Lease ends", both(l.end_time)],
    [
      manual("operations/leases.md#lease-time-and-booking", "Booked until"),
      l.permanent ? "permanent" : both(l.booked_time),
    ],
    ["Reusable from", both(l.reusable_time)],
  ]);
}

/**
 * leaseActions returns the actions on an address that the user's role allows, as pairs of title and function.
 * Each action asks for confirmation. l is the lease, if there is one. where has the fields subnet and in_pool
 * of FindAddress.
 * @type {(address: string, l: Message | undefined, reserved: unknown, where: Message) =>
 *   import("./menu.js").Item[]}
 */
function leaseActions(address, l, reserved, { subnet, in_pool: inPool }) {
  const at = pathOf("leases", address);
  const holder = l && (l.device_name || l.hardware_address || l.client);
  const prefix = address.includes("/");
  // The rights for a delegated prefix are those for its subnet.
  const place = (prefix && subnet) || address;
  const bound = l?.status === "LEASE_STATUS_BOUND";
  const declined = l?.status === "LEASE_STATUS_DECLINED";
  // still booked for its last client
  const booked = l && !bound && !declined && Date.parse(l.reusable_time) > Date.now();
  const available = !declined && !booked && (bound || reserved || inPool);
  const guard = { expected_client: l ? l.client || "-" : undefined };
  /** @type {import("./menu.js").Item[]} */
  const items = [];
  /** @type {(title: string, question: string, content: unknown, act: import("./dialog.js").Act) => void} */
  const offer = (title, question, content, act) => {
    const grave = title === "Delete";
    items.push([title, () => ask(question, content, title, act, grave), grave]);
  };
  if (mayAt("ROLE_EDITOR", place) && subnet && !reserved && !declined) {
    items.push(["Reserve", async () => reserve(await ownReservationOf(address, l ?? { subnet }))]);
  }
  if (!mayAt("ROLE_OPERATOR", place)) return items;
  if (bound) {
    offer("Release",
      `Release ${address}?`,
      el("p", {},
        `This has the same effect as a release by ${holder}. A device that is still on keeps using the ` +
          `address until it renews.`),
      (_, send) => send.post(at + ":release", guard).then(() => `${address} was released.`));
  }
  if (address.includes(":") ? bound && !prefix : available) {
    offer("Quarantine",
      `Take ${address} out of service?`,
      el("p", {},
        "No client gets it until the quarantine ends.",
        bound && ` ${holder} gets another address when it renews.`),
      (_, send) => send.post(at + ":quarantine", guard).then(() => `${address} was taken out of service.`));
  }
  if (declined) {
    offer("End quarantine",
      `End the quarantine of ${address}?`,
      el("p", {}, "Clients can then get this address. Make sure that no device uses it."),
      (_, send) =>
        send
          .post("/v1/leases:clearDeclined", { address })
          .then(() => `The quarantine of ${address} was ended.`));
  } else if (l) {
    offer("Delete",
      `Delete the lease of ${address}?`,
      [
        el("p", {}, holder && `The cluster forgets that ${holder} had this address. `,
          "The history is kept."),
        el("label", {},
          el("input.check", { type: "checkbox", name: "force", value: "true" }),
          "Delete it even if the address is still booked. The device must be switched off, otherwise two " +
            "devices may use the same address."),
      ],
      ({ force }, send) =>
        send.remove(at, { force, ...guard }).then(() => `The lease of ${address} was deleted.`));
  }
  return items;
}

/** @type {(address: string, found: Message) => HTMLElement} */
function actions(address, found) {
  const { lease: l, reservation: r } = found;
  const device = l && (l.hardware_address || l.client);
  return el("div.row", {},
    leaseActions(address, l, r, found).map(([title, act, grave]) =>
      el(grave ? "button.grave" : "button", { onclick: act }, title)),
    r &&
      mayChangeReservation(r) && [
        el("button", { onclick: () => change(r) }, "Change reservation"),
        el("button", { onclick: () => end(r) }, "Delete reservation"),
      ],
    device && el("a", { href: deviceOf(device) }, "Device details"));
}

/**
 * keepHistory keeps place filled with the history of an address or a client, from this node's journal.
 * @type {(place: Element, left: AbortSignal, whose: {address?: string, client?: string},
 *   pace?: import("./refresh.js").Pace) => unknown}
 */
export const keepHistory = (place, left, whose, pace) =>
  view(place, left, lister("/v1/leases:history", "events", whose, 100),
    (list) => historyOf(whose, list),
    pace);

/**
 * historyOf shows a history with a heading. Without events, it returns one sentence.
 * @type {(whose: Message, list: Message) => unknown}
 */
function historyOf(whose, { items, rest, gaps, begin_time: since, node_name: node }) {
  const note = [
    since ? `The history of ${node} begins at ${when(since)}.` : `The history of ${node} is empty.`,
    gaps.length ? ` It has ${many(gaps.length, "gap")} in this period.` : "",
  ];
  if (!items.length) return el("p.faint", {}, "No past events are known. ", note);
  return [
    el("h2", {}, "History"),
    table("History",
      [
        "Time",
        "Event",
        whose.address ? "Client" : "Address",
        "Name",
        "-Vendor class",
        "-Booked until",
        "-User",
      ],
      items,
      "No events.",
      {
        rest,
        cellsOf: (e) => [
          el("span.tight", { "data-sort": Date.parse(e.time) }, when(e.time)),
          word(e.kind, "LEASE_EVENT_KIND_"),
          whose.address
            ? deviceLink(e.client || e.hardware_address, e.hardware_address || e.client)
            : el("a.mono", { href: pageOf(e.address) }, e.address),
          e.hostname,
          clipped(e.vendor_class),
          e.permanent ? "permanent" : when(e.booked_time),
          person(e.author),
        ],
      },
    ),
    el("p.faint", {}, note),
  ];
}
