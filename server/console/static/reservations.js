// The reservations page, and the dialogs that change reservations. The lease pages also use these dialogs.
import { may, post, query, remove } from "./api.js";
import { blockedLine, blocksOf, cautions, forForm, forStatement, goneFields, statementOf } from "./blocked.js";
import { ask, el, field, fill, lines, listed, revocable } from "./dom.js";
import { labeled, labelsOf } from "./labels.js";
import { menu } from "./menu.js";
import { Conflict, discard, editsBetween, keyOf, save } from "./reservationedits.js";
import { columns } from "./reservationfields.js"; // The node generates this module.
import { importTable } from "./reservationtable.js";
import { optionFields, optionsOf } from "./options.js";
import { mayChangeReservation, mayIn } from "./rights.js";
import { allSubnets, begin, search, subnetChoice } from "./search.js";
import { dense, table } from "./table.js";

export { labeled };

export async function reservations(place, _, parameters, left) {
  const form = el("form.row", { role: "search" }, el("input.grow", {
    type: "search", name: "search", value: parameters.get("search"), autocomplete: "off",
    "aria-label": "Search reservations", placeholder: "Address, MAC, client ID, name or circuit, or a part of it",
  }), subnetChoice(parameters.get("subnet"), allSubnets()));
  const again = () => form.dispatchEvent(new Event("input"));
  if (may("ROLE_EDITOR")) form.append(el("div.buttons.line", {}, el("button", { type: "button", onclick: () => importTable(again) }, "Import a table…"),
    el("button.main", { type: "button", onclick: () => reserve({}, again, form.elements.subnet.value) }, "New reservation…")));
  await search(place, form, left, "reservations", async (wanted, look) => {
    const { items, rest } = await begin("/v1/reservations", "reservations", { ...wanted, stale: true });
    return reservationTable(items, look, wanted.search || wanted.subnet ? undefined : "No reservations yet.", { rest, noun: "reservation", filter: false });
  });
}

/** cells formats a value for a spreadsheet, by the kind of its field. */
const cells = { switch: (on) => (on ? "yes" : ""), names: (list) => list.join("\n"), hardware: (list) => list.join(" "),
  octets: (list) => list.map((id) => (id.startsWith("duid:") ? id : "hex:" + id)).join(" ") };

/** csv returns the columns that server/admin/devicetable writes, so that an export can be edited and imported again. */
const csv = (list) => ({
  ...Object.fromEntries(columns.filter((c) => c.kind !== "labels").map((c) => [c.heading, (r) => (cells[c.kind] ?? String)(r[c.name])])),
  ...Object.fromEntries(list.flatMap((r) => Object.keys(r.labels)).sort().map((key) => ["label:" + key, (r) => r.labels[key]])),
});

/** reservationTable lists reservations. It calls again after a reservation was changed or deleted. options are those of table. */
export function reservationTable(list, again, none = "No matching reservations.", options = {}) {
  const words = (r) => `${r.note} ${labelsOf(r)}`;
  return dense(table("Reservations", ["Address", "Name", "Client", "-Subnet", ""], list, none, { ...options, csv, words, cellsOf: (r) => [
    r.address || r.prefix ? [r.address, r.prefix].filter(Boolean).map((a) => el("div", {}, el("a.mono", { href: "#/leases/" + encodeURIComponent(a) }, a)))
      : el("span.faint", {}, "options only"),
    [el("span", { title: r.note }, r.name || r.hostname), r.name && r.hostname && el("span.faint", {}, " · ", r.hostname),
      r.source && el("span.faint", { title: "Change this reservation in its source, or pause the source." }, " · from ", r.source)].filter(Boolean),
    [el("span.mono", {}, clientOf(r)), ...blocksOf(r).map(blockedLine)], el("span.mono", {}, r.subnet),
    mayChangeReservation(r) && menu(nameOf(r), () => [["Change", () => change(r, again)], ["Delete", () => end(r, again), true]]),
  ] }));
}

/**
 * readable returns an option 82 value of a reservation, which the API has in hex digits, as text if possible.
 * @param {string} digits
 */
function readable(digits) {
  const text = digits.replace(/../g, (pair) => String.fromCharCode(parseInt(pair, 16)));
  return /^[ -~]+$/.test(text) && !text.startsWith("hex:") ? relayValue(text) : digits;
}

/** clientOf lists the identifiers by which a reservation matches its client. */
export const clientOf = (r) => [r.hardware, r.client_id.map((id) => (id.startsWith("duid:") ? id : "id:" + id)), r.circuit_id.map((id) => "circuit " + readable(id)),
  r.remote_id.map((id) => "remote ID " + readable(id)), r.relay_id.map((id) => "relay " + readable(id)), r.class.map((name) => "class " + name)].flat().join(", ");

const nameOf = (r) => r.address || r.prefix || r.hostname || clientOf(r);

/** furtherTexts lists the text fields for which the form has no place of its own. */
const furtherTexts = columns.filter((c) => c.kind === "text" && !["hostname", "name", "note"].includes(c.name)).map((c) => c.name);

const fieldsOf = (r) => el("div.fields", {},
  r.subnet && el("input", { type: "hidden", name: "subnet", value: r.subnet }),
  field("address", { value: r.address, required: !r.subnet || Boolean(r.address) }, "Address"),
  field("prefix", { value: r.prefix, example: "2001:db8:1000:ff00::/56" }, "Prefix for a router (IPv6)"),
  field("hostname", { value: r.hostname }, "Host name"),
  field("hardware", { value: r.hardware?.join(", "), example: "02:67:00:00:00:01" }, "Hardware address"),
  field("client_id", { value: r.client_id?.join(", ") }, "Client ID, or duid: and a DUID"),
  furtherTexts.map((name) => field(name, { value: r[name] }, name[0].toUpperCase() + name.slice(1).replaceAll("_", " "))),
  r.number !== "0" && [ // A reservation in the configuration file has comments instead of these fields.
    field("name", { value: r.name, example: "Printer, second floor" }, "Display name"),
    field("labels", { value: labelsOf(r), example: 'rack=b12, place="hall, left"' }, "Labels"), el("div.whole", {}, lines("note", r.note, "Note"))],
  optionFields(optionsIn(r), () => optionsOf(isIPv6(r) ? "::/0" : "0.0.0.0/0").then(({ options }) => ({ options, inherited: { options: [] } }))),
  goneFields());

/** isIPv6 reports whether the open form, or else r, is for IPv6. */
const isIPv6 = (r) => (document.querySelector("dialog [name=address]")?.value || r.address || r.prefix || r.subnet || "").includes(":");

/** optionsIn returns the form data for the options of a reservation. */
const optionsIn = (r) => Object.fromEntries([...r.options ?? [], ...r.options6 ?? []].map((o) => ["options." + (o.name || o.code), o.value]));

/** optionsFrom is the inverse of optionsIn. It omits empty values. */
const optionsFrom = (values) => Object.entries(values).filter(([name, value]) => name.startsWith("options.") && value.trim())
  .map(([name, value]) => ({ name: name.slice("options.".length), value }));

const bodyOf = ({ subnet, address, prefix, hostname, hardware, client_id: id, name, note, labels, ...rest }) => ({ ...(subnet && { subnet }), address, prefix, hostname,
  ...Object.fromEntries(furtherTexts.map((key) => [key, rest[key]])), options: optionsFrom(rest),
  hardware: listed(hardware), client_id: listed(id), ...(name != null && { name, note, labels: labeled(labels) }) });

/** restored returns the fields that are needed to undo a deletion. */
const restored = (r) => ({ ...Object.fromEntries(columns.filter((c) => !c.file_only && c.name !== "subnet").map((c) => [c.name, r[c.name]])), options: optionsFrom(optionsIn(r)) });

/** freeAddress returns the address that the cluster would choose now for a new reservation in a subnet. It changes nothing. */
async function freeAddress(subnet) {
  const hardware = ["02", ...[...crypto.getRandomValues(new Uint8Array(5))].map((n) => n.toString(16).padStart(2, "0"))].join(":"); // The check needs a client.
  const { reservation } = await post("/v1/reservations" + query({ choose_address: true, validate_only: true }), { subnet, hardware: [hardware] });
  return reservation.address;
}

/** suggestion creates a choice of subnets that writes the next free address of the chosen subnet into input. */
function suggestion(input, subnet) {
  const subnets = allSubnets().then((list) => list.filter((s) => mayIn("ROLE_EDITOR", s.prefix) && s.pools.some((p) => !p.length)));
  const select = subnetChoice(subnet, subnets, "choose a subnet");
  select.removeAttribute("name"); // The address determines the subnet.
  select.ariaLabel = "Next free address in";
  const state = el("span.hint", { role: "status" });
  const suggest = async () => {
    const [chosen, typed] = [select.value, input.value];
    fill(state);
    if (!chosen) return;
    const [address, why] = await freeAddress(chosen).then((a) => [a], (e) => [null, e.fields?.[0]?.description ?? e.message]);
    if (select.value !== chosen || input.value !== typed) return;
    input.value = address ?? "";
    fill(state, why ?? `${address} is the next free address in the pools.`);
  };
  select.addEventListener("change", suggest);
  subnets.then((list) => {
    if (!subnet && list.length === 1) select.value = list[0].prefix;
    if (!input.value) suggest();
  }, () => {});
  return el("label.whole", {}, "Next free address in", select, state);
}

/** reservationOf returns the initial values of a reservation for an address or a prefix. l is its lease, if there is one. */
export const reservationOf = (address, l) => ({ ...(address.includes("/") ? { prefix: address, subnet: l?.subnet } : { address }), hostname: l?.hostname,
  hardware: [l?.hardware_address].filter(Boolean), client_id: !l || l.hardware_address ? [] : l.duid ? ["duid:" + l.duid] : l.guid ? [l.client.slice("id:".length)] : [] });

/** @param {string[]} warnings */
const noticed = (warnings) => warnings.length > 0 && el("ul.warn", {}, warnings.map((w) => el("li", {}, w[0].toUpperCase() + w.slice(1) + ".")));

/**
 * warned returns an action for ask that tries a change first, and stops once to show its warnings.
 * @param {(values: Record<string, string>, dry: boolean) => Promise<{warnings: string[], freed?: {addresses: import("./blocked.js").Blocked[]}}>} send
 */
export function warned(send) {
  let read = "";
  return async (/** @type {Record<string, string>} */ values) => {
    const tried = await send(values, true);
    const reword = values.old_device_gone ? forStatement : forForm;
    const warnings = [...tried.warnings.map((w) => [tried.reservation, tried.other_family].flatMap(blocksOf).reduce((text, b) => reword(text, b), w)),
      ...cautions(tried.freed?.addresses ?? [], values)];
    if (!warnings.length || read === JSON.stringify(values)) return send(values, false);
    read = JSON.stringify(values);
    return el("div", { role: "alert" }, noticed(warnings), el("p", {}, "Nothing has changed yet. Confirm again to go on."));
  };
}

/** reserve shows the dialog for a new reservation. r holds the initial values. If r has no address, the dialog suggests one, from subnet if it is given. */
export async function reserve(r, again, subnet = "") {
  const fields = fieldsOf(r);
  if (!r.address && !r.prefix) fields.prepend(suggestion(fields.querySelector("[name=address]"), mayIn("ROLE_EDITOR", subnet) ? subnet : ""));
  if (await ask(r.address || r.prefix ? `Reserve ${r.address || r.prefix}` : "New reservation", fields, "Reserve",
    warned((values, dry) => post("/v1/reservations" + query({ validate_only: dry || null, ...statementOf(values) }), bodyOf(values))))) again();
}

/**
 * insisting returns an action for ask that calls act with the reservation as the user has seen it. After a conflict the user has seen the other change,
 * so a second confirmation replaces that change.
 * @type {(r: object, act: (seen: object, ...rest: any[]) => Promise<any>) => (...rest: any[]) => Promise<any>}
 */
function insisting(r, act) {
  let seen = r;
  return (...rest) => act(seen, ...rest).catch((e) => {
    if (!(e instanceof Conflict)) throw e;
    seen = e.now;
    throw new Error(e.message + " Confirm again to go on anyway.");
  });
}

/** effectsOf says what the update of r has done beyond the fields of the form. */
const effectsOf = (r, { reservation, other_family: other, freed }) => [reservation.subnet !== r.subnet && ` It is now in ${reservation.subnet}.`,
  other && ` The change also applies to ${nameOf(other)}.`, ...(freed?.addresses ?? []).map((b) => ` The old lease of ${b.address} was deleted permanently.`)].filter(Boolean).join("");

/** change shows the dialog that changes a reservation. It sends only the fields that the user has edited. */
export async function change(r, again) {
  const fields = fieldsOf(r);
  const shown = bodyOf(Object.fromEntries([...fields.querySelectorAll("[name]")].map((input) => [input.name, input.value])));
  let answer;
  let newCard;
  const done = await ask(`Change the reservation of ${nameOf(r)}`, fields, "Change", warned(insisting(r, async (seen, values, dry) => {
    const edits = editsBetween(shown, bodyOf(values));
    answer = null;
    if (!edits.size && values.old_device_gone) edits.set("address", seen.address); // Without a field, the statement would cover any holder of the address.
    if (!edits.size) return { warnings: [] };
    newCard = edits.has("hardware");
    answer = await save(seen, edits, { validate_only: dry || null, both_families: newCard || values.old_device_gone, ...statementOf(values) });
    return answer;
  })));
  if (!done) return;
  again();
  if (!answer || r.number === "0") return;
  const { before, reservation: after } = answer;
  revocable(`The reservation of ${nameOf(r)} was changed.${effectsOf(before, answer)}`, async () => {
    const back = editsBetween(after, before);
    if (back.size) await save(after, back, { both_families: newCard });
  }, again);
}

/** end deletes a reservation after a confirmation. */
export async function end(r, again) {
  const { warnings = [] } = await remove(keyOf(r), { subnet: r.subnet, validate_only: true }).catch(() => ({})); // The deletion reports the error.
  let deleted;
  const done = await ask(`Delete the reservation of ${nameOf(r)}?`, [noticed(warnings),
    r.address && el("p", {}, "If the address is not in a pool, its client gets another address when it renews."),
  ], "Delete", insisting(r, async (seen) => { deleted = (await discard(seen)).before; }), true);
  if (!done) return;
  again();
  if (r.number !== "0") revocable(`The reservation of ${nameOf(r)} was deleted.`, () => post("/v1/reservations", { subnet: deleted.subnet, ...restored(deleted) }), again);
}

/**
 * relayValue returns a circuit ID or remote ID as it can be typed into a reservation: text that resembles hex digits gets the prefix text:.
 * @param {string} [shown]
 */
export function relayValue(shown) {
  const bare = /\/|[^0-9a-f:. -].*[^0-9a-f:. -]/i.test(shown ?? "") && !/^(text:|0x| )| $/.test(shown ?? "");
  return !shown || bare || shown.startsWith("hex:") ? shown : "text:" + shown;
}
