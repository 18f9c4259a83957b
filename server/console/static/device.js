// The device page: whether a device has an address and why, its current and past leases, and the available actions.
import { all, follow, get, may, me, query } from "./api.js";
import { freeButton } from "./blocked.js";
import { blockButton, blockNotice } from "./deviceblock.js";
import { ago, el, facts, field, fill, many, problem, span, when, word } from "./dom.js";
import { capitalised, concerning } from "./doctor.js";
import { pageNamed } from "./find.js";
import { past, rowMenu, statusOf } from "./leases.js";
import { deviceOf, pageOf, pageOfPool, pageOfSubnet } from "./links.js";
import { manual } from "./manual.js";
import { relayValue, reservationOf, reservationTable, reserve } from "./reservations.js";
import { mayIn } from "./rights.js";
import { subnetTable, subnetsWith } from "./subnets.js";
import { dense, table } from "./table.js";

const messagesMost = 200; // maximum number of messages shown

/**
 * device searches for the text that the user typed. It shows the matching device, or a list if several devices match. If no device matches, it opens the
 * subnet or node that the text names.
 */
export async function device(place, what, _, left) {
  const title = place.querySelector("h1");
  if (!what) {
    place.append(el("p.faint", {}, "Type a name, an address or an identifier of a device in the search field at the top."));
    return;
  }
  fill(title, "Device / ", el("span.mono", {}, what));
  const body = el("div", {});
  place.append(body);
  let watching;
  left.addEventListener("abort", () => watching?.abort());
  const show = async () => {
    watching?.abort();
    watching = new AbortController();
    const { devices, more, missing_nodes: missing } = await get("/v1/devices", { search: what });
    if (devices.length === 1) {
      const [d] = devices;
      fill(title, "Device / ", d.name || el("span.mono", {}, d.key));
      document.title = `${d.name || d.key} · Port67`;
      await pageOfDevice(body, d, missing, show, watching.signal);
    } else if (devices.length) {
      fill(body, shared(devices), el("p", {}, `${many(devices.length, "device")}${more ? " and more" : ""} match. Choose one.`), choice(devices));
    } else {
      const page = await pageNamed(what).catch(() => null);
      if (left.aborted) return;
      if (page) return location.replace(page); // The button Back skips this page.
      const subnets = subnetsWith(await all("/v1/subnets", "subnets", { stale: true }), what);
      fill(body, nothing(what), subnets.length > 0 && [el("h2", {}, "Matching subnets"), subnetTable(subnets)]);
    }
  };
  await show();
}

/** shared names each address that one of the devices shares with another machine, and the remedy. */
const shared = (devices) => [...new Map(devices.flatMap((d) => d.shared_addresses).map((s) => [s.address, s])).values()].map((s) =>
  el("div.problem", {}, el("p", {}, el("strong", {}, s.text)), el("p", {}, capitalised(s.remedy))));

const choice = (devices) => dense(table("Devices", ["Name", "Addresses", "Identifier", "-Circuit", "-Last message"], devices.map((d) => [
  el(d.name ? "a" : "a.mono", { href: deviceOf(d.key) }, d.name || d.key), el("span.mono", {}, addressesOf(d).join(", ")), d.name && el("span.mono", {}, d.key),
  relayValue(latest(d, "circuit_id")), d.last_messages[0]?.summary])));

/** latest returns a field from the last messages of a device, or else from its leases. */
const latest = (d, name) => [...d.last_messages, ...d.leases].find((x) => x[name])?.[name];

const addressesOf = (d) => [...new Set([...d.leases.map((l) => l.address), ...d.reservations.flatMap((r) => [r.address, r.prefix])])].filter(Boolean);

/** nothing explains that the search found no device, and suggests what to do next. */
function nothing(what) {
  const address = /^[\d.]+$|:.*:/.test(what);
  return [
    el("p.problem", { role: "status" }, `No device matches “${what}”.`),
    el("p", {}, "No lease, reservation or remembered message has a name, address, hardware address, client identifier, DUID, circuit ID or remote ID that contains this text."),
    el("h2", {}, "What to check next"),
    el("ul", {},
      address && el("li", {}, "See which clients had this address before: ", el("a.mono", { href: pageOf(what) }, what)),
      el("li", {}, "Type the hardware address of the device, as on its label: 02:67:00:00:00:01. The console can then show whether its messages arrive, and what it would get."),
      el("li", {}, "The name may have changed. Look for the device under ", el("a", { href: "#/events" }, "Events"), " when it is switched on.")),
  ];
}

/** pageOfDevice shows only the sections that have content. The remedy is in the verdict at the top, and no other section repeats it. */
async function pageOfDevice(body, d, missing, again, left) {
  const trouble = el("div", {});
  const history = el("div", {}, el("p.faint", {}, "Loading…"));
  const located = d.forecasts.filter((f) => !f.guessed); // A DHCPv4 client may have a DUID without using DHCPv6.
  const forecasts = (located.length ? located : d.forecasts).filter((f) => f.explanation || f.error);
  const identified = Boolean(d.client || d.last_event || d.hardware_address);
  const buttons = [d.reservations.length === 0 && (d.hardware_address || d.duid) && mayReserve(d) && reserveButton(d, again), blockButton(d, again)].filter(Boolean);
  fill(body, buttons.length > 0 && el("div.row.end", {}, buttons),
    el("div", { "aria-live": "polite" }, d.block && blockNotice(d.block), shared([d]), verdict(d, missing, again)), trouble,
    el("div.cards", {}, card("Identity", identity(d)), d.forecasts.map((f) => card(`${versionOf(f)} network`, network(d, f)))),
    d.leases.length > 0 && [el("h2", {}, "Leases"), leasesOf(d, again)],
    d.reservations.length > 0 && [el("h2", {}, "Reservations"), reservationTable(d.reservations, again)],
    !may("ROLE_EDITOR") && el("p.faint", {}, `Your role is ${word(me.role, "ROLE_")}. You need `,
      !may("ROLE_OPERATOR") && "the operator role to release an address or end a quarantine, and ", "the editor role to change reservations or to block a device."),
    forecasts.length > 0 && [el("h2", {}, "What it would get now"), el("div.cards", { "aria-live": "polite" }, forecasts.map((f) => forecast(d, f)))],
    messages(d, left), history);
  await Promise.all([
    concerning(d.forecasts.map((f) => f.subnet)).then((list) => fill(trouble, findings(list, d.advice.length === 0))),
    identified ? past({ client: d.key }).then((h) => fill(history, h), (e) => fill(history, problem(e)))
      : fill(history, !d.duid && el("p.faint", {}, "This reservation is for a network location or a class, not for a specific device.")),
  ]);
}

const mono = (text) => text && el("span.mono", {}, text);

const versionOf = (f) => (f.family === "ADDRESS_FAMILY_IPV6" ? "IPv6" : "IPv4");

/** card shows facts below a title, or nothing if no fact has a value. */
const card = (title, pairs) => pairs.some(([, value]) => value) && el("section", {}, el("h2", {}, title), facts(pairs));

const identity = (d) => [["Name", d.name], ["Sent name", d.sent_name !== d.name && d.sent_name], ["Host name", d.hostname !== d.name && d.hostname],
  ["Hardware address", mono(d.hardware_address)], ["Manufacturer", d.manufacturer], ["DUID", mono(d.duid)], ["Client ID", d.client.startsWith("id:") && mono(d.client.slice(3))],
  ["Vendor class", [...new Set((d.last_messages.some((m) => m.vendor_class) ? d.last_messages : d.leases).map((m) => m.vendor_class).filter(Boolean))].join("; ")]];

/** network says where the device is in the IP version of a forecast. Without an address, it lists the pools of the device's link. */
function network(d, f) {
  const m = d.last_messages.find((m) => m.family === f.family);
  const sources = [m, ...d.leases.filter((l) => l.address.includes(":") === (versionOf(f) === "IPv6"))];
  const subnet = f.pool_subnet || f.subnet;
  // In a shared network, the other pools may belong to another subnet.
  const pool = (range) => (range === f.pool || m?.link === subnet ? el("a.mono", { href: pageOfPool(subnet, range) }, range) : mono(range));
  const others = subnet && !f.pool_subnet && !f.guessed ? f.explanation?.pools ?? [] : [];
  return [["Subnet", subnet && el("a.mono", { href: pageOfSubnet(subnet) }, subnet)], ["Pool", f.pool && [pool(f.pool), f.pool_name && ` ${f.pool_name}`]],
    ["Pools on its link", others.length > 0 && others.map((p) => el("div", {}, pool(p.range), " ",
      el("span.faint", {}, !p.open ? "closed to this device" : Number(p.usage.free) ? "" : "full")))],
    ["Relay agent", mono(m?.relay)], ["Circuit", relayValue(sources.find((x) => x?.circuit_id)?.circuit_id)],
    ["Remote ID", relayValue(sources.find((x) => x?.remote_id)?.remote_id)],
    ["Boot file", !f.guessed && mono(f.explanation?.boot_file)], ["Last answer", m?.turn]];
}

/** mayReserve reports whether the user may reserve an address where the device is. A device whose place is unknown can be reserved anywhere. */
function mayReserve(d) {
  const places = [...d.leases.map((l) => l.address), ...d.forecasts.filter((f) => !f.guessed).map((f) => f.subnet)].filter(Boolean);
  return places.length ? places.some((place) => mayIn("ROLE_EDITOR", place)) : may("ROLE_EDITOR");
}

/** reserveButton proposes the address that the device has or has last had, or else a free address in the subnet of the device. */
function reserveButton(d, again) {
  const usable = d.leases.filter((l) => l.status !== "LEASE_STATUS_DECLINED" && !l.reserved);
  const l = usable.find((l) => isBound(l) && !l.address.includes(":")) ?? usable[0];
  const values = l ? reservationOf(l.address, l) : { hardware: [d.hardware_address].filter(Boolean), client_id: d.hardware_address ? [] : ["duid:" + d.duid] };
  return el("button", { onclick: () => reserve({ ...values, hostname: d.sent_name ? "" : d.hostname, name: d.sent_name }, again, d.forecasts.find((f) => f.subnet)?.subnet) }, "Reserve…");
}

/** findings lists the problems of the cluster and of the device's subnets. Their remedies are on the doctor page. */
const findings = (list, open) => list.length > 0 && el("details", { open }, el("summary", {}, `${many(list.length, "finding")} of the doctor may affect this device`),
  el("ul", {}, list.map((f) => el("li", {}, f.text))), el("a", { href: "#/doctor" }, "Show the remedies"));

const isBound = (l) => l.status === "LEASE_STATUS_BOUND";

const endOf = (l) => (l.end_time ? ago(l.end_time) : isBound(l) && l.permanent ? "never" : "");

const bootSteps = (steps) => steps.length > 0 && el("ol.steps", { "aria-label": "The last boot" },
  steps.map((s) => el("li", { class: "icon " + ({ sent: "circle-check", running: "loader" }[s.result] ?? "circle-x") }, s.text)));

/** faultsOf returns a sentence for each reserved address that a device cannot get or has not taken yet, and for a failed boot. */
function faultsOf(d) {
  const step = d.boot_steps.at(-1);
  const held = d.leases.filter(isBound).map((l) => l.address);
  const due = d.reservations.map((r) => r.address).filter((a) => a && !held.includes(a) && held.some((h) => h.includes(":") === a.includes(":")) &&
    d.forecasts.some((f) => f.explanation?.address === a));
  return [...d.blocked.map((b) => (b.other_address ? `It got ${b.other_address} instead of its reserved address ${b.address}.` : `It cannot get its reserved address ${b.address}.`)),
    ...due.map((a) => `Its reserved address ${a} is free. Restart the device, so that it takes that address.`),
    ...["refused", "broken"].includes(step?.result) ? ["Its last boot has failed."] : []];
}

/** holding says which addresses a device has, or has last had. */
function holding(d) {
  const bound = d.leases.filter(isBound);
  if (bound.length) {
    return ["It has ", bound.map((l, i) => [i ? "; " : "", el("span.mono", {}, l.address), l.end_time ? [", whose lease ends ", ago(l.end_time)] : " permanently"]), "."];
  }
  const last = d.leases.find((l) => l.status !== "LEASE_STATUS_DECLINED" && l.status !== "LEASE_STATUS_OFFERED");
  return ["It has no address. ",
    last ? `It had ${last.address}${last.end_time ? ` until ${when(last.end_time)}` : ""}. ` : d.last_event && `The last event was at ${when(d.last_event.time)}. `];
}

/** verdict begins with what is wrong with a device, or else with its address. missing lists the nodes whose messages are unknown. */
function verdict(d, missing, again) {
  const bound = d.leases.some(isBound);
  const faults = faultsOf(d).map((text) => el("p", {}, el("strong", {}, text)));
  const has = el("p", {}, el(faults.length ? "span" : "strong", {}, holding(d)));
  const asked = [d.last_messages.map((m) => el("p", {}, m.summary)), !bound && !d.last_messages.length && el("p", {}, "No node remembers a message from it."), bootSteps(d.boot_steps)];
  const advice = [d.advice.map((text, i) => el("p.advice", {}, !i && el("strong", {}, "What to do: "), text,
    i === d.advice.length - 1 && [" ", manual("operations/diagnosis.md#a-client-has-no-address", "More in the manual")])), freeButton(d.blocked, again)];
  const gaps = missing.length > 0 && el("p", {}, `Messages that other nodes have received may be missing: ${missing.join("; ")}.`);
  return el(bound && !faults.length && !d.advice.length ? "div.done" : "div.problem", {}, faults, bound || faults.length ? [advice, has, asked] : [has, asked, advice], gaps);
}

function leasesOf(d, again) {
  return table("Leases", ["Address", "Status", "Subnet", "=Lease ends", "-Booked until", ""], d.leases.map((l) => [
    el("a.mono", { href: pageOf(l.address) }, l.address), statusOf(l), l.subnet && el("a.mono", { href: pageOfSubnet(l.subnet) }, l.subnet),
    el("span.tight", {}, endOf(l)), el("span.tight", {}, l.permanent ? "permanent" : ago(l.booked_time)),
    rowMenu(l, again),
  ]));
}

/** forecast shows what the device would get in one IP version, with a form that asks for another subnet. */
function forecast(d, f) {
  const version = versionOf(f);
  const ofFamily = (x) => x.family === f.family;
  const needed = !d.leases.some(isBound) || addressesOf(d).some((a) => a.includes(":") === (version === "IPv6"));
  const answer = el("div", {});
  const show = ({ explanation: r, error, guessed }, link) => fill(answer, error ? problem(error) : [
    guessed && !link && el("p.warn", {}, `The location of the device is unknown, so this result is for the link of ${r.node}. If the device is elsewhere, enter its subnet.`),
    summary(r, version === "IPv4" && d.hardware_address, link, f.explanation === r && d.advice.length > 0, needed)]);
  const form = el("form.row.low", { onsubmit: (event) => {
    event.preventDefault();
    const link = form.elements.link.value.trim();
    get("/v1/devices", { search: d.key, link })
      .then(({ devices }) => show(devices[0]?.forecasts.find(ofFamily) ?? { error: "The device has changed. Reload the page." }, link), (e) => fill(answer, problem(e)));
  } }, field("link", d.last_messages.some(ofFamily) ? { placeholder: "as in its last message" } : { value: f.subnet }, `Subnet for ${version}`),
  el("button", {}, "Explain"));
  show(f, form.elements.link.value);
  return el("section", {}, answer, form);
}

/** summary shows an explanation. advised is true if the verdict of the page already has its remedy. needed is false if the device is served only in the other IP version. */
const summary = (r, hardware, link, advised, needed) => [
  facts([
    ["Reply", r.reply ? `${r.reply} ${r.address}` : el(needed ? "span.bad" : "span.faint", {}, "none")], ["Outcome", r.outcome_meaning],
    ["Remedy", !advised && r.outcome_advice && r.outcome_remedy], ["Lease time", r.lease_time && span(r.lease_time)], ["Assumed", r.assumed], ["Answered by", r.node],
  ]),
  el("details", {}, el("summary", {}, "Step by step"), table("Steps", ["Step", "Result"], r.steps.map((s) => [s.topic, s.text])),
    hardware && el("p", {}, el("a", { href: "#/explain" + query({ hardware, link }) }, "Explain another message of this device"))),
];

/** messages shows the messages to and from the device, starting when the user presses the button. */
function messages(d, left) {
  const id = d.duid || d.client.match(/^id:(.*)/)?.[1];
  if (!d.hardware_address && !id) return null;
  const heading = el("h2", {}, "Messages on all nodes");
  if (!may("ROLE_OPERATOR")) return [heading, el("p.faint", {}, "To see messages, you need the operator role.")];
  const state = el("p.faint", { role: "status" }, "Shows whether the messages of the device arrive, and what the nodes answer.");
  const found = el("div", {});
  const begin = el("button", { onclick: async () => {
    begin.hidden = true;
    const nodes = new Map();
    const list = [];
    const tell = () => fill(state, list.length ? "" : "Waiting for a message: restart the device or its network interface. ",
      [...nodes].map(([name, trouble]) => el("span", { class: trouble ? "warn" : "faint" }, trouble ? `${name}: ${trouble}. ` : `${name} is listening. `)));
    try {
      for await (const { node_name: node, message: m, trouble } of follow("/v1/devices:messages",
        { hardware: d.hardware_address, client_id: d.hardware_address ? "" : id }, left)) { // No timeout: a device can be silent for hours.
        nodes.set(node, trouble);
        if (m) {
          list.unshift([el("span.tight", {}, when(m.time, true)), node, m.sent ? "sent" : "received", m.type, `${m.source} → ${m.destination}`,
            m.outcome && [el("code", {}, m.outcome), " ", m.outcome_meaning]]);
          list.length = Math.min(list.length, messagesMost);
          fill(found, table("Messages, newest first", ["Time", "Node", "-Direction", "Message", "-From and to", "Outcome"], list));
        }
        tell();
      }
    } catch (e) {
      if (left.aborted) return;
      fill(state, problem(e));
    }
    begin.hidden = false;
  } }, "Show messages");
  return [heading, el("div.row", {}, begin, state), found];
}
