// The lease search, and the page of one address with its history and actions.
import { inRange } from "./addresses.js";
import { all, get, known, post, remove } from "./api.js";
import { answerOf, blocksOf, freeButton } from "./blocked.js";
import { ago, ask, count, el, facts, fill, many, person, problem, span, when, word } from "./dom.js";
import { deviceOf, pageOf, pageOfSubnet } from "./links.js";
import { manual } from "./manual.js";
import { menu } from "./menu.js";
import { change, clientOf, end, relayValue, reservationOf, reserve } from "./reservations.js";
import { mayAt, mayChangeReservation } from "./rights.js";
import { allSubnets, begin, remember, search, subnetChoice } from "./search.js";
import { dense, remoteTable, table } from "./table.js";

const families = { ADDRESS_FAMILY_IPV4: "IPv4", ADDRESS_FAMILY_IPV6: "IPv6" };
const statuses = ["bound", "offered", "released", "expired", "declined"];
const pageSize = 100;

export async function leases(place, _, parameters, left) {
  const form = el("form.row", { role: "search" },
    el("input.grow", { type: "search", name: "search", value: parameters.get("search"), autocomplete: "off",
      "aria-label": "Search leases", placeholder: "Address, MAC, client ID, DUID, name, circuit or vendor class, or a part of it" }),
    subnetChoice(parameters.get("subnet"), allSubnets()),
    el("select", { name: "family", "aria-label": "IP version" }, el("option", { value: "" }, "IPv4 and IPv6"),
      Object.entries(families).map(([value, title]) => el("option", { value, selected: parameters.get("family") === value }, title))),
    el("select", { name: "statuses", "aria-label": "Status" }, el("option", { value: "" }, "any status"),
      statuses.map((s) => [s, "LEASE_STATUS_" + s.toUpperCase()]).map(([title, value]) => el("option", { value, selected: parameters.get("statuses") === value }, title))),
    el("input", { type: "hidden", name: "order_by", value: parameters.get("order_by") }));
  const shown = search(place, form, left, "leases", (wanted, look) => listTable(wanted, look, (order) => {
    form.elements.order_by.value = order;
    remember("leases", form);
  }));
  if (matchMedia("(min-width: 640px)").matches) form.elements.search.focus();
  await shown;
}

const clipped = (text) => text && el("span.clipped", { title: text }, text);

/** cardOf returns the best identifier of the client of a lease. */
const cardOf = (l) => l.hardware_address || l.guid || l.client;

// Each column of the list has a title, the field by which the node sorts it, and its cell.
const columns = [
  ["Address", "address", (l) => el("a.mono", { href: pageOf(l.address) }, l.address)],
  ["Name", "name", (l) => clipped(l.device_name)],
  ["Status", "status", (l) => el(l.from_backup || l.blocked_address ? "span" : "span.tight", {}, statusOf(l))],
  ["Hardware address", "hardware_address", (l) => [el("a.mono", { href: deviceOf(cardOf(l)) }, cardOf(l)),
    l.vendor_class && el("div.faint", {}, clipped(l.vendor_class))]],
  ["=Subnet", "subnet", (l) => l.subnet && el("a.mono", { href: pageOfSubnet(l.subnet) }, l.subnet)],
  ["=Circuit", "circuit_id", (l) => clipped(relayValue(l.circuit_id))],
  ["Lease ends", "end_time", (l) => endOf(l)],
  ["=Booked until", "booked_time", (l) => (l.permanent ? "permanent" : ago(l.booked_time))],
];

/** endOf returns the time at which the client's lease ends. */
const endOf = (l) => (l.end_time ? ago(l.end_time) : l.permanent ? "never" : el("span.faint", {}, "–"));

const csv = ["address", "status", "hostname", "reservation_name", "hardware_address", "client", "subnet", "circuit_id", "remote_id", "reserved", "start_time",
  "last_time", "end_time", "booked_time", "permanent", "vendor_class", "guid"];

/** listTable lists the leases that match a search. The node sorts and counts them. look repeats the search, and sorted is called with each new value of order_by. */
async function listTable({ order_by: order, ...wanted }, look, sorted) {
  const orderOf = ({ column, descending }) => (column < 0 ? "" : columns[column][1] + (descending ? " desc" : ""));
  const request = (view) => ({ ...wanted, stale: true, order_by: orderOf(view) });
  const tokens = new Map(); // by order and page number
  const again = () => (shown.isConnected ? shown.reload() : look()); // A reload stays on the same page of the list.
  const source = {
    noun: "lease",
    sortable: (i) => i < columns.length,
    async page(view, number) {
      const by = orderOf(view) || "address";
      const { leases: list, next_page_token: token, totals } = await get("/v1/leases",
        { ...request(view), order_by: by, page_size: pageSize, page_token: tokens.get(by + number) });
      if (!list.length && number) return source.page(view, number - 1);
      tokens.set(by + (number + 1), token);
      return { rows: list.map((l) => [...columns.map(([, , cell]) => cell(l)), rowMenu(l, again)]), number, first: number * pageSize, more: Boolean(token),
        total: Number(totals.all), summary: statuses.filter((s) => Number(totals[s])).map((s) => `${count(totals[s])} ${s}`).join(", ") };
    },
    lines: async (view) => [csv, ...(await all("/v1/leases", "leases", request(view))).map((l) =>
      csv.map((name) => (name === "status" ? word(l.status, "LEASE_STATUS_") : l[name])))],
  };
  const [field, descending] = order.split(" ");
  const shown = await remoteTable("Leases", [...columns.map(([title]) => title), ""], Object.values(wanted).some(Boolean) ? "No matching leases." : "No client has a lease yet.",
    source, { column: columns.findIndex(([, name]) => name === field), descending: Boolean(descending), text: "" }, (view) => sorted(orderOf(view)));
  return dense(shown);
}

export const rowMenu = (l, again) => leaseActions(l.address, l, l.reserved, again).length > 0 && menu(l.address, () => leaseActions(l.address, l, l.reserved, again));

export function statusOf(l) {
  const name = word(l.status, "LEASE_STATUS_");
  return [el("span", { class: { bound: l.blocked_address ? "warn" : "good", declined: "bad" }[name] ?? "faint" }, name), l.reserved ? " · reserved" : "",
    l.blocked_address && el("span.warn", {}, " instead of ", el("a.mono", { href: pageOf(l.blocked_address) }, l.blocked_address)),
    l.from_backup ? " · from the backup, not renewed yet" : ""];
}

/** lease shows the page of an address. */
export async function lease(place, what) {
  fill(place.querySelector("h1"), el("a", { href: "#/leases" }, "Leases"), " / ", el("span.mono", {}, what));
  const body = el("div", {});
  place.append(body);
  const show = async () => {
    const [{ lease: l, last_message: heard } = {}, { reservations }, history] = await Promise.all([
      known("/v1/leases/" + encodeURIComponent(what)).catch(unlessMissing),
      known("/v1/reservations", { search: what }), past({ address: what })]);
    const r = reservations.find((r) => r.address === what || r.prefix === what);
    fill(body, blocksOf(r).map((b) => el("div.problem", {}, el("p", {}, answerOf(b)), freeButton([b], show))),
      !l && exclusionOf(what),
      heard && el("p", {}, el("strong", {}, heard.summary)), l || r ? factsOf(what, l, r) : el("p.faint", {}, "No client has had this address."), actions(l?.address ?? what, l, r, show), history);
  };
  await show();
}

/**
 * exclusionOf creates a notice that appears if an address is excluded. The page does not wait for it, because a site can have thousands of subnets.
 * @param {string} address
 */
function exclusionOf(address) {
  const notice = el("div", {});
  allSubnets().then((subnets) => {
    const range = subnets.flatMap((s) => s.exclude).find((range) => inRange(range, address));
    fill(notice, range && el("p.warn", {}, `The pools exclude ${range}, so a device may have this address without a lease.`));
  }, (e) => fill(notice, problem(e)));
  return notice;
}

function unlessMissing(e) {
  if (e.status !== 404) throw e;
}

const both = (time) => time && [ago(time), el("span.faint", {}, ` · ${when(time)}`)];

function factsOf(what, l, r) {
  const reserved = ["Reserved for", r && [el("span.mono", {}, clientOf(r)), r.hostname && ` · ${r.hostname}`]];
  if (!l) return facts([["Status", "No client has had this address."], reserved]);
  return facts([
    ["Status", statusOf(l)], ["Name", l.device_name], ["Hardware address", l.hardware_address && el("a.mono", { href: deviceOf(l.hardware_address) }, l.hardware_address)],
    ["GUID", l.guid && el("a.mono", { href: deviceOf(l.guid) }, l.guid)], ["Vendor class", l.vendor_class],
    ["Prefix", l.address !== what && el("a.mono", { href: pageOf(l.address) }, l.address)],
    ["Client", !l.client.startsWith("hw:") && el("a.mono", { href: deviceOf(l.client) }, l.client)], reserved,
    ["Circuit", relayValue(l.circuit_id)], ["Remote ID", relayValue(l.remote_id)], ["Subnet", l.subnet && el("a.mono", { href: pageOfSubnet(l.subnet) }, l.subnet)],
    ["Since", both(l.start_time)], ["Last message", both(l.last_time)], ["Lease time", l.lease_time && span(l.lease_time)],
    ["Lease ends", both(l.end_time)], [manual("operations/leases.md#lease-time-and-booking", "Booked until"), l.permanent ? "permanent" : both(l.booked_time)], ["Reusable from", both(l.reusable_time)],
  ]);
}

/**
 * leaseActions returns the actions on an address that the user's role allows, as pairs of title and function. Each action asks for confirmation, and
 * calls again when it is done. l is the lease, if there is one.
 */
export function leaseActions(address, l, reserved, again) {
  const at = "/v1/leases/" + encodeURIComponent(address);
  const holder = l && (l.device_name || l.hardware_address || l.client);
  const prefix = address.includes("/");
  const place = (prefix && l?.subnet) || address; // The rights for a delegated prefix are those for its subnet.
  const bound = l?.status === "LEASE_STATUS_BOUND";
  const declined = l?.status === "LEASE_STATUS_DECLINED";
  const booked = l && !bound && !declined && new Date(l.reusable_time) > Date.now(); // still booked for its last client
  const action = (title, question, content, call, grave) => [title, async () => await ask(question, content, title, call, grave) && again(), grave];
  return [
    mayAt("ROLE_EDITOR", place) && !reserved && !declined && ["Reserve", () => reserve(reservationOf(address, l), again)],
    mayAt("ROLE_OPERATOR", place) && bound && action("Release", `Release ${address}?`,
      el("p", {}, `This has the same effect as a release by ${holder}. A device that is still on keeps using the address until it renews.`),
      () => post(at + ":release", { expected_client: l.client || undefined })),
    mayAt("ROLE_OPERATOR", place) && !prefix && !declined && !booked && action("Quarantine", `Take ${address} out of service?`,
      el("p", {}, "No client gets it until the quarantine ends." + (bound ? ` ${holder} gets another address when it renews.` : "")),
      () => post(at + ":quarantine", { expected_client: l?.client || undefined })),
    mayAt("ROLE_OPERATOR", place) && declined && action("End quarantine", `End the quarantine of ${address}?`,
      el("p", {}, "This address was in use by another device. Make sure that the device no longer uses it."),
      () => post("/v1/leases:clearDeclined", { address })),
    mayAt("ROLE_OPERATOR", place) && l && !declined && action("Delete", `Delete the lease of ${address}?`, [
      el("p", {}, `The cluster forgets that ${holder} had this address. The history is kept.`),
      el("label", {}, el("input.check", { type: "checkbox", name: "force", value: "true" }),
        "Delete it even if the address is still booked. The device must be switched off, otherwise two devices may use the same address."),
    ], ({ force }) => remove(at, { force, expected_client: l.client }), true),
  ].filter(Boolean);
}

function actions(address, l, r, show) {
  return el("div.row", {},
    leaseActions(address, l, r, show).map(([title, act, grave]) => el(grave ? "button.grave" : "button", { onclick: act }, title)),
    r && mayChangeReservation(r) && [el("button", { onclick: () => change(r, show) }, "Change reservation"),
      el("button", { onclick: () => end(r, show) }, "Delete reservation")],
    l?.client && el("a", { href: deviceOf(l.hardware_address || l.client) }, "Device details"));
}

/** past returns the history of an address or a client, from the answering node's journal, with a heading. Without events, it returns one sentence. */
export async function past(whose) {
  const { items, rest, gaps, begin_time: since, node_name: node } = await begin("/v1/leases:history", "events", whose, 100);
  const note = [since ? `The history of ${node} begins at ${when(since)}.` : `The history of ${node} is empty.`, gaps.length ? ` It has ${many(gaps.length, "gap")} in this period.` : ""];
  if (!items.length) return el("p.faint", {}, "No past events are known. ", note);
  return [
    el("h2", {}, "History"),
    table("History", ["Time", "Event", whose.address ? "Client" : "Address", "Name", "-Vendor class", "-Booked until", "-User"],
      items, "No events.", { rest, cellsOf: (e) => [
        el("span.tight", { "data-sort": Date.parse(e.time) }, when(e.time)), word(e.kind, "LEASE_EVENT_KIND_"),
        whose.address ? el("a.mono", { href: deviceOf(e.client) }, e.hardware_address || e.client)
          : el("a.mono", { href: pageOf(e.address) }, e.address),
        e.hostname, clipped(e.vendor_class), e.permanent ? "permanent" : when(e.booked_time), person(e.author),
      ] }),
    el("p.faint", {}, note),
  ];
}
