// The reservations page, and the dialogs that change reservations. The lease pages also use these dialogs.
import { consult, get, may, pathOf, query, read } from "./api.js";
import {
  blockedLine,
  blocksOf,
  cautions,
  forForm,
  forStatement,
  goneFields,
  statementOf,
} from "./blocked.js";
import { ask } from "./dialog.js";
import { el, field, fill, lines, listed } from "./dom.js";
import { labeled, labelsOf } from "./labels.js";
import { menu } from "./menu.js";
import { optionFields, optionsOf } from "./options.js";
import { readable } from "./relayids.js";
import { Conflict, discard, editsBetween, keyOf, save } from "./reservationedits.js";
import { columns } from "./reservationfields.js"; // The node generates this module.
import { importTable } from "./reservationtable.js";
import { perform } from "./results.js";
import { mayChangeReservation, mayIn } from "./rights.js";
import { allSubnets, lister, search, searchField, subnetChoice, subnetOptions } from "./search.js";
import { dense, table } from "./table.js";
import { view } from "./view.js";

/**
 * @typedef {import("./api.js").Message} Message
 * @typedef {import("./action.js").Sender} Sender
 * @typedef {import("./dialog.js").Values} Values
 */

/** @type {import("./links.js").Page} */
export function reservations(place, _, parameters, left) {
  const subnet = subnetChoice(parameters.get("subnet"), left);
  const form = el("form.row", { role: "search" },
    searchField(parameters, "Search reservations",
      "Address, MAC, client ID, name or circuit, or a part of it"),
    subnet,
    may("ROLE_EDITOR") &&
      el("div.buttons.line", {},
        el("button", { type: "button", onclick: importTable }, "Import a table…"),
        el("button.main", { type: "button", onclick: () => reserve({}, subnet.value) }, "New reservation…")));
  search(place, form, left, (wanted, found, signal) => {
    const none = wanted.search || wanted.subnet ? undefined : "No reservations yet.";
    view(found, signal,
      lister("/v1/reservations", "reservations", { ...wanted, stale: true }),
      ({ items, rest }) => reservationTable(items, none, { rest, noun: "reservation", filter: false }));
  });
}

/**
 * cells formats a value for a spreadsheet, by the kind of its field.
 * @type {Record<string, (value: any) => string>}
 */
const cells = {
  switch: (on) => (on ? "yes" : ""),
  names: (list) => list.join("\n"),
  hardware: (list) => list.join(" "),
  octets: (list) =>
    list.map((/** @type {string} */ id) => (id.startsWith("duid:") ? id : "hex:" + id)).join(" "),
};

/**
 * csv returns the columns that server/admin/devicetable writes, so that an export can be edited and imported
 * again.
 * @type {(list: Message[]) => Record<string, (r: Message) => unknown>}
 */
const csv = (list) => ({
  ...Object.fromEntries(
    columns
      .filter((c) => c.kind !== "labels")
      .map((c) => [c.heading, (/** @type {Message} */ r) => (cells[c.kind] ?? String)(r[c.name])])),
  ...Object.fromEntries(
    list
      .flatMap((r) => Object.keys(r.labels))
      .sort()
      .map((key) => ["label:" + key, (/** @type {Message} */ r) => r.labels[key]])),
});

/**
 * reservationTable lists reservations. options are those of table.
 * @type {(list: Message[], none?: string, options?: import("./table.js").Options) => HTMLElement}
 */
export function reservationTable(list, none = "No matching reservations.", options = {}) {
  const words = (/** @type {Message} */ r) => `${r.note} ${labelsOf(r)}`;
  return dense(
    table("Reservations", ["Address", "Name", "Client", "-Subnet", ""], list, none, {
      ...options,
      csv,
      words,
      cellsOf: (r) => [
        r.address || r.prefix
          ? [r.address, r.prefix]
              .filter(Boolean)
              .map((a) => el("div", {}, el("a.mono", { href: "#/leases/" + encodeURIComponent(a) }, a)))
          : el("span.faint", {}, "options only"),
        [
          el("span", { title: r.note }, r.name || r.hostname),
          r.name && r.hostname && el("span.faint", {}, " · ", r.hostname),
          r.source &&
            el("span.faint",
              { title: "Change this reservation in its source, or pause the source." },
              " · from ",
              r.source),
        ].filter(Boolean),
        [el("span.mono", {}, clientOf(r)), ...blocksOf(r).map(blockedLine)],
        el("span.mono", {}, r.subnet),
        mayChangeReservation(r) &&
          menu(nameOf(r), () => [
            ["Change", () => change(r)],
            ["Delete", () => end(r), true],
          ]),
      ],
    }),
  );
}

/**
 * clientOf lists the identifiers by which a reservation matches its client.
 * @type {(r: Message) => string}
 */
export const clientOf = (r) =>
  [
    ...r.hardware,
    ...r.client_id.map((/** @type {string} */ id) => (id.startsWith("duid:") ? id : "id:" + id)),
    ...placesOf(r),
  ].join(", ");

/**
 * placesOf lists the identifiers for which the form has no field.
 * @param {Record<string, string[] | undefined>} r
 */
const placesOf = ({
  circuit_id: circuits = [],
  remote_id: remotes = [],
  relay_id: relays = [],
  class: classes = [],
}) => [
  ...circuits.map((id) => "circuit " + readable(id)),
  ...remotes.map((id) => "remote ID " + readable(id)),
  ...relays.map((id) => "relay " + readable(id)),
  ...classes.map((name) => "class " + name),
];

/** @type {(r: Message) => string} */
const nameOf = (r) => r.address || r.prefix || r.hostname || clientOf(r);

/** furtherTexts lists the text fields for which the form has no place of its own. */
const furtherTexts = columns
  .filter((c) => c.kind === "text" && !["hostname", "name", "note"].includes(c.name))
  .map((c) => c.name);

/** @type {(r: Message) => HTMLElement} */
const fieldsOf = (r) =>
  el("div.fields", {},
    r.subnet && el("input", { type: "hidden", name: "subnet", value: r.subnet }),
    placesOf(r).length > 0 &&
      el("p.whole", {}, "This reservation is for ", el("span.mono", {}, placesOf(r).join(", ")), "."),
    field("address", { value: r.address, required: !r.subnet || Boolean(r.address) }, "Address"),
    field("prefix", { value: r.prefix, example: "2001:db8:1000:ff00::/56" }, "Prefix for a router (IPv6)"),
    field("hostname", { value: r.hostname }, "Host name"),
    field("hardware", { value: r.hardware?.join(", "), example: "02:67:00:00:00:01" }, "Hardware address"),
    field("client_id", { value: r.client_id?.join(", ") }, "Client ID, or duid: and a DUID"),
    furtherTexts.map((name) =>
      field(name, { value: r[name] }, name[0].toUpperCase() + name.slice(1).replaceAll("_", " "))),
    r.number !== "0" && [
      // A reservation in the configuration file has comments instead of these fields.
      field("name", { value: r.name, example: "Printer, second floor" }, "Display name"),
      field("labels", { value: labelsOf(r), example: 'rack=b12, place="hall, left"' }, "Labels"),
      el("div.whole", {}, lines("note", r.note, "Note")),
    ],
    optionFields(optionsIn(r), () =>
      optionsOf(isIPv6(r) ? "::/0" : "0.0.0.0/0").then(({ options }) => ({
        options,
        inherited: { options: [] },
      })),
    ),
    goneFields());

/** @type {(form: Element | null) => HTMLInputElement | null | undefined} */
const addressIn = (form) => form?.querySelector("input[name=address]");

/**
 * isIPv6 reports whether the open form, or else r, is for IPv6.
 * @type {(r: Message) => boolean}
 */
const isIPv6 = (r) =>
  (addressIn(document.querySelector("dialog"))?.value || r.address || r.prefix || r.subnet || "").includes(
    ":");

/**
 * optionsIn returns the form data for the options of a reservation.
 * @type {(r: Message) => Values}
 */
const optionsIn = (r) =>
  Object.fromEntries(
    [...(r.options ?? []), ...(r.options6 ?? [])].map((o) => ["options." + (o.name || o.code), o.value]));

/**
 * optionsFrom is the inverse of optionsIn. It omits empty values.
 * @type {(values: Values) => Message[]}
 */
const optionsFrom = (values) =>
  Object.entries(values)
    .filter(([name, value]) => name.startsWith("options.") && value.trim())
    .map(([name, value]) => ({ name: name.slice("options.".length), value }));

/** @type {(values: Values) => Message} */
const bodyOf = ({
  subnet,
  address,
  prefix,
  hostname,
  hardware,
  client_id: id,
  name,
  note,
  labels,
  ...rest
}) => ({
  ...(subnet && { subnet }),
  address,
  prefix,
  hostname,
  ...Object.fromEntries(furtherTexts.map((key) => [key, rest[key]])),
  options: optionsFrom(rest),
  hardware: listed(hardware),
  client_id: listed(id),
  ...(name != null && { name, note, labels: labeled(labels) }),
});

/**
 * restored returns the fields that are needed to undo a deletion.
 * @type {(r: Message) => Message}
 */
const restored = (r) => ({
  ...Object.fromEntries(
    columns.filter((c) => !c.file_only && c.name !== "subnet").map((c) => [c.name, r[c.name]])),
  options: optionsFrom(optionsIn(r)),
});

/**
 * freeAddress returns the address that the cluster would choose now for a new reservation in a subnet. It
 * changes nothing.
 * @type {(subnet: string) => Promise<string>}
 */
async function freeAddress(subnet) {
  const hardware = [
    "02",
    ...[...crypto.getRandomValues(new Uint8Array(5))].map((n) => n.toString(16).padStart(2, "0")),
  ].join(":"); // The check needs a client.
  const { reservation } = await consult(
    "/v1/reservations" + query({ choose_address: true, validate_only: true }),
    { subnet, hardware: [hardware] });
  return reservation.address;
}

/**
 * suggestion creates a choice of subnets that writes the next free address of the chosen subnet into input.
 * @type {(input: HTMLInputElement, subnet: string) => HTMLElement}
 */
function suggestion(input, subnet) {
  const subnets = allSubnets().then((list) =>
    list.filter(
      (s) => mayIn("ROLE_EDITOR", s.prefix) && s.pools.some((/** @type {Message} */ p) => !p.length)));
  const select = el("select", { "aria-label": "Next free address in" }); // The address determines the subnet.
  const state = el("span.hint", { role: "status" });
  const suggest = async () => {
    const [chosen, typed] = [select.value, input.value];
    fill(state);
    if (!chosen) return;
    const [address, why] = await freeAddress(chosen).then(
      (a) => [a],
      (e) => [null, e.fields?.[0]?.description ?? e.message]);
    if (select.value !== chosen || input.value !== typed) return;
    input.value = address ?? "";
    fill(state, why ?? `${address} is the next free address in the pools.`);
  };
  select.addEventListener("change", suggest);
  subnets.then(
    (list) => {
      fill(select, subnetOptions(subnet, "choose a subnet", list));
      if (!subnet && list.length === 1) select.value = list[0].prefix;
      if (!input.value) suggest();
    },
    (e) => fill(state, e.message));
  return el("label.whole", {}, "Next free address in", select, state);
}

/**
 * reservationOf returns the initial values of a reservation for an address or a prefix. l is its lease, if
 * there is one.
 * @type {(address: string, l?: Message) => Message}
 */
const reservationOf = (address, l) => ({
  ...(address.includes("/") ? { prefix: address, subnet: l?.subnet } : { address }),
  // The host name of a lease may be the form for the DNS, such as xxx for a name in another script.
  ...(l?.reservation_name || !l?.device_name || l.device_name === l.hostname
    ? { hostname: l?.hostname }
    : { name: l.device_name }),
  hardware: [l?.hardware_address].filter(Boolean),
  client_id:
    !l || l.hardware_address
      ? []
      : l.duid
        ? ["duid:" + l.duid]
        : l.guid
          ? [l.client.slice("id:".length)]
          : [],
});

/**
 * ownReservationOf is reservationOf, but names the client identifier instead of a hardware address that other
 * running devices show too, as behind a wireless bridge.
 * @type {(address: string, l?: Message) => Promise<Message>}
 */
export async function ownReservationOf(address, l) {
  const values = reservationOf(address, l);
  if (!l?.hardware_address) return values;
  // If the node does not answer, the dialog says so when it is sent.
  const found = await get(pathOf("leases", address), { stale: true }).catch(() => null);
  if (!found?.card_shared_with.length) return values;
  const id = l.client.startsWith("id:") ? l.client.slice("id:".length) : l.duid && "duid:" + l.duid;
  return { ...values, hardware: [], client_id: [id].filter(Boolean) };
}

/** @param {string[]} warnings */
const noticed = (warnings) =>
  warnings.length > 0 &&
  el("ul.warn", {},
    warnings.map((w) => el("li", {}, w[0].toUpperCase() + w.slice(1) + ".")));

/**
 * warned returns an action for ask that tries a change first, and stops once to show its warnings.
 * @param {(values: Values, dry: boolean, send: Sender) => Promise<Message>} change
 * @param {(answer: Message) => import("./results.js").Result | string} resultOf
 * @returns {import("./dialog.js").Act}
 */
export function warned(change, resultOf) {
  let seen = "";
  return async (values, send) => {
    const tried = await change(values, true, send);
    const reword = values.old_device_gone ? forStatement : forForm;
    const warnings = [
      ...tried.warnings.map((/** @type {string} */ w) =>
        [tried.reservation, tried.other_family].flatMap(blocksOf).reduce((text, b) => reword(text, b), w)),
      ...cautions(tried.freed?.addresses ?? [], values),
    ];
    if (!warnings.length || seen === JSON.stringify(values))
      return resultOf(await change(values, false, send));
    seen = JSON.stringify(values);
    return el("div", { role: "alert" },
      noticed(warnings),
      el("p", {}, "Nothing has changed yet. Confirm again to go on."));
  };
}

/**
 * reserve shows the dialog for a new reservation. r holds the initial values. If r has no address, the dialog
 * suggests one, from subnet if it is given.
 * @type {(r: Message, subnet?: string) => Promise<boolean>}
 */
export function reserve(r, subnet = "") {
  const fields = fieldsOf(r);
  const wanted = r.address || r.prefix;
  const input = addressIn(fields);
  if (!wanted && input) fields.prepend(suggestion(input, mayIn("ROLE_EDITOR", subnet) ? subnet : ""));
  return ask(
    wanted ? `Reserve ${wanted}` : "New reservation",
    fields,
    "Reserve",
    warned(
      (values, dry, send) =>
        send.post(
          "/v1/reservations" + query({ validate_only: dry || null, ...statementOf(values) }),
          bodyOf(values)),
      (answer) => `The reservation of ${nameOf(answer.reservation)} was created.${freedBy(answer)}`));
}

/**
 * insisting returns an action for ask that calls act with the reservation as the user has seen it. After a
 * conflict the user has seen the other change, so a second confirmation replaces that change.
 * @type {(r: Message, act: (seen: Message, ...rest: any[]) => Promise<any>) => (...rest: any[]) =>
 *   Promise<any>}
 */
function insisting(r, act) {
  let seen = r;
  return (...rest) =>
    act(seen, ...rest).catch((e) => {
      if (!(e instanceof Conflict)) throw e;
      seen = e.now;
      throw new Error(e.message + " Confirm again to go on anyway.");
    });
}

/**
 * effectsOf says what the update of r has done beyond the fields of the form.
 * @type {(r: Message, answer: Message) => string}
 */
const effectsOf = (r, answer) =>
  [
    answer.reservation.subnet !== r.subnet && ` It is now in ${answer.reservation.subnet}.`,
    answer.other_family && ` The change also applies to ${nameOf(answer.other_family)}.`,
    freedBy(answer),
  ]
    .filter(Boolean)
    .join("");

/** @param {{freed?: {addresses: Message[]}}} answer */
const freedBy = ({ freed }) =>
  (freed?.addresses ?? []).map((b) => ` The old lease of ${b.address} was deleted permanently.`).join("");

/**
 * change shows the dialog that changes a reservation. It sends only the fields that the user has edited.
 * @param {Message} r
 */
export function change(r) {
  const fields = fieldsOf(r);
  const inputs = /** @type {HTMLInputElement[]} */ ([...fields.querySelectorAll("[name]")]);
  const shown = bodyOf(Object.fromEntries(inputs.map((input) => [input.name, input.value])));
  let newCard = false;
  const update = insisting(r, async (seen, values, dry, send) => {
    const edits = editsBetween(shown, bodyOf(values));
    // Without a field, the statement would cover any holder of the address.
    if (!edits.size && values.old_device_gone) edits.set("address", seen.address);
    if (!edits.size) return { warnings: [] };
    newCard = edits.has("hardware");
    const parameters = { validate_only: dry || null, both_families: newCard || values.old_device_gone };
    return save(seen, edits, { ...parameters, ...statementOf(values) }, send);
  });
  return ask(
    `Change the reservation of ${nameOf(r)}`,
    fields,
    "Change",
    warned(update, (answer) => {
      const { before, reservation: after } = answer;
      if (!before) return "Nothing was changed.";
      const undo = async (/** @type {Sender} */ send) => {
        const back = editsBetween(after, before);
        if (back.size) await save(after, back, { both_families: newCard }, send);
        return `The change of ${nameOf(r)} was undone.`;
      };
      const words = `The reservation of ${nameOf(r)} was changed.${effectsOf(before, answer)}`;
      return r.number === "0" ? words : { words, undo };
    }),
  );
}

/**
 * end deletes a reservation after a confirmation.
 * @param {Message} r
 */
export const end = (r) =>
  perform("Checking the deletion…", async () => {
    const check = read("DELETE", keyOf(r) + query({ subnet: r.subnet, validate_only: true }));
    const { warnings = [] } = await check.catch(() => ({})); // The deletion reports the error.
    const content = [
      noticed(warnings),
      r.address &&
        el("p", {}, "If the address is not in a pool, its client gets another address when it renews."),
    ];
    const act = insisting(r, async (seen, _, send) => {
      const { before } = await discard(seen, send);
      const undo = async (/** @type {Sender} */ again) => {
        await again.post("/v1/reservations", { subnet: before.subnet, ...restored(before) });
        return `The reservation of ${nameOf(r)} was restored.`;
      };
      const words = `The reservation of ${nameOf(r)} was deleted.`;
      return r.number === "0" ? words : { words, undo };
    });
    return () => ask(`Delete the reservation of ${nameOf(r)}?`, content, "Delete", act, true);
  });
