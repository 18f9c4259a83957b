// The device page: whether a device has an address and why, its current and past leases, and the available
// actions.
import { follow, get, may, me, query } from "./api.js";
import { freeButton } from "./blocked.js";
import { blockButton, blockNotice } from "./deviceblock.js";
import { capitalised, concerning } from "./doctor.js";
import { ago, el, facts, field, fill, many, problem, span, word } from "./dom.js";
import { replyOf } from "./explain.js";
import { pageNamed } from "./find.js";
import { keepHistory, rowMenu, statusOf } from "./leases.js";
import { deviceOf, pageOf, pageOfPool, pageOfSubnet } from "./links.js";
import { manual } from "./manual.js";
import { keep } from "./refresh.js";
import { readableKey, relayValue } from "./relayids.js";
import { ownReservationOf, reservationTable, reserve } from "./reservations.js";
import { mayIn } from "./rights.js";
import { allSubnets } from "./search.js";
import { subnetTable, subnetsWith } from "./subnets.js";
import { dense, table } from "./table.js";
import { when } from "./times.js";
import { showRefusal, view } from "./view.js";

/** @typedef {import("./api.js").Message} Message */
/**
 * @typedef {"leases" | "reservations" | "forecasts" | "last_messages" | "shared_addresses" | "boot_steps"}
 *   List
 * @typedef {Message & Record<List, Message[]> & import("./deviceblock.js").Device & {
 *   advice: string[], blocked: import("./blocked.js").Blocked[]}} Device A Device of the API.
 */

const messagesMost = 200; // maximum number of messages shown

/**
 * device searches for the text that the user typed. It shows the matching device, or a list if several
 * devices match. If no device matches, it opens the subnet or node that the text names.
 * @type {import("./links.js").Page}
 */
export function device(place, what, _, left) {
  const title = place.children[0];
  if (!what) {
    place.append(
      el("p.faint", {},
        "Type a name, an address or an identifier of a device in the search field at the top."));
    return;
  }
  fill(title, "Device / ", el("span.mono", {}, what));
  const body = el("div", {});
  place.append(body);
  const load = async (/** @type {AbortSignal} */ signal) => {
    const answer = await get("/v1/devices", { search: what }, signal);
    if (answer.devices.length) return answer;
    return { ...answer, page: await pageNamed(what), subnets: subnetsWith(await allSubnets(signal), what) };
  };
  /** @type {ReturnType<typeof pageOfDevice> | undefined} */
  let shown;
  keep(body, left, load,
    ({ devices, more, missing_nodes: missing, page, subnets }) => {
      if (shown && (devices.length !== 1 || devices[0].key !== shown.key)) {
        shown.end();
        shown = undefined;
      }
      if (devices.length === 1) {
        const [d] = devices;
        fill(title, "Device / ", d.name || el("span.mono", {}, readableKey(d.key)));
        document.title = `${d.name || readableKey(d.key)} · Port67`;
        shown ??= pageOfDevice(d, left);
        shown.show(d, missing);
        if (!shown.element.isConnected) fill(body, shown.element);
      } else if (devices.length) {
        const matches = `${many(devices.length, "device")}${more ? " and more" : ""} match. Choose one.`;
        fill(body, shared(devices), el("p", {}, matches), choice(devices));
      } else if (page) {
        location.replace(page); // The button Back skips this page.
      } else {
        fill(body,
          nothing(what),
          subnets.length > 0 && [el("h2", {}, "Matching subnets"), subnetTable(subnets)]);
      }
    },
    { failed: showRefusal(body) });
}

/**
 * shared names each address that one of the devices shares with another machine, and the remedy.
 * @type {(devices: Device[]) => HTMLElement[]}
 */
const shared = (devices) =>
  [...new Map(devices.flatMap((d) => d.shared_addresses).map((s) => [s.address, s])).values()].map((s) =>
    el("div.problem", {}, el("p", {}, el("strong", {}, s.text)), el("p", {}, capitalised(s.remedy))));

/** @type {(devices: Device[]) => HTMLElement} */
const choice = (devices) =>
  dense(
    table("Devices",
      ["Name", "Addresses", "Status", "Identifier", "-Circuit", "-Last message"],
      devices.map((d) => [
        el(d.name ? "a" : "a.mono", { href: deviceOf(d.key) }, d.name || readableKey(d.key)),
        el("span.mono", {}, addressesOf(d).join(", ")),
        standingOf(d, devices),
        d.name && el("span.mono", {}, readableKey(d.key)),
        relayValue(latest(d, "circuit_id")),
        d.last_messages[0]?.summary,
      ]),
    ));

/**
 * standingOf tells devices with the same name and address apart, such as an old card and its replacement.
 * @type {(d: Device, devices: Device[]) => string}
 */
function standingOf(d, devices) {
  /** @type {(next: Device, former: Device) => boolean} */
  const replaces = (next, former) =>
    next !== former && next.reservations.some((r) => former.leases.some((l) => l.address === r.address));
  const state = d.leases.some(isBound) ? "has an address" : "has no address";
  if (devices.some((other) => replaces(d, other))) return `new: has the reservation, and ${state}`;
  if (devices.some((other) => replaces(other, d))) return `old: ${state}`;
  return state;
}

/**
 * latest returns a field from the last messages of a device, or else from its leases.
 * @type {(d: Device, name: string) => string | undefined}
 */
const latest = (d, name) => [...d.last_messages, ...d.leases].find((x) => x[name])?.[name];

/** @type {(d: Device) => string[]} */
const addressesOf = (d) =>
  [
    ...new Set([...d.leases.map((l) => l.address), ...d.reservations.flatMap((r) => [r.address, r.prefix])]),
  ].filter(Boolean);

/**
 * nothing explains that the search found no device, and suggests what to do next.
 * @type {(what: string) => HTMLElement[]}
 */
function nothing(what) {
  const address = /^[\d.]+$|:.*:/.test(what);
  return [
    el("p.problem", { role: "status" }, `No device matches “${what}”.`),
    el("p", {},
      "No lease, reservation or remembered message has a name, address, hardware address, client " +
        "identifier, DUID, circuit ID or remote ID that contains this text."),
    el("h2", {}, "What to check next"),
    el("ul", {},
      address &&
        el("li", {},
          "See which clients had this address before: ",
          el("a.mono", { href: pageOf(what) }, what)),
      el("li", {},
        "Type the hardware address of the device, as on its label: 02:67:00:00:00:01. The console can then " +
          "show whether its messages arrive, and what it would get."),
      el("li", {},
        "The name may have changed. Look for the device under ",
        el("a", { href: "#/events" }, "Events"),
        " when it is switched on.")),
  ];
}

/**
 * pageOfDevice creates the page of one device. It shows only the sections that have content. The remedy is in
 * the verdict at the top, and no other section repeats it.
 * @param {Device} first
 * @param {AbortSignal} pageLeft
 */
function pageOfDevice(first, pageLeft) {
  const ended = new AbortController();
  const left = AbortSignal.any([pageLeft, ended.signal]);
  const [buttons, top, trouble] = [el("div.row.end", {}), el("div", {}), el("div", {})];
  const [middle, outlook, history] = [el("div", {}), el("div", {}), el("div", {})];
  const element = el("div.device", {}, buttons, top, trouble, middle, outlook,
    messages(first, left),
    history);
  /** @type {Map<string, ReturnType<typeof forecast>>} by IP version */
  const cards = new Map();
  let latest = first;
  view(trouble, left,
    (signal) =>
      concerning(
        latest.forecasts.map((f) => f.subnet),
        signal),
    (list) => findings(list, latest.advice.length === 0),
    { every: 10_000 });
  if (first.client || first.last_event || first.hardware_address)
    keepHistory(history, left, { client: first.key });
  else if (first.leases.length) keepHistory(history, left, { address: first.key }); // of an unknown device
  else if (!first.duid)
    fill(history,
      el("p.faint", {}, "This reservation is for a network location or a class, not for a specific device."));

  /** @type {(d: Device, missing: string[]) => void} */
  function show(d, missing) {
    latest = d;
    const reservable = d.reservations.length === 0 && (d.hardware_address || d.duid) && mayReserve(d);
    fill(buttons, reservable && reserveButton(d), blockButton(d));
    fill(top, d.block && blockNotice(d.block), shared([d]), verdict(d, missing));
    fill(middle,
      el("div.cards", {},
        card("Identity", identity(d)),
        d.forecasts.map((f) => card(`${versionOf(f)} network`, network(d, f)))),
      d.leases.length > 0 && [el("h2", {}, "Leases"), leasesOf(d)],
      d.reservations.length > 0 && [el("h2", {}, "Reservations"), reservationTable(d.reservations)],
      !may("ROLE_EDITOR") &&
        el("p.faint", {},
          `Your role is ${word(me.role, "ROLE_")}. You need `,
          !may("ROLE_OPERATOR") && "the operator role to release an address or end a quarantine, and ",
          "the editor role to change reservations or to block a device."));
    // A DHCPv4 client may have a DUID without using DHCPv6.
    const located = d.forecasts.filter((f) => !f.guessed);
    const sections = (located.length ? located : d.forecasts)
      .filter((f) => f.explanation || f.error)
      .map((f) => {
        const one = cards.get(f.family) ?? forecast(d, f, left);
        cards.set(f.family, one);
        one.show(d, f);
        return one.element;
      });
    const same =
      sections.length === outlook.querySelectorAll("section").length && sections.every((s) => s.parentNode);
    if (!same)
      fill(outlook,
        sections.length > 0 && [el("h2", {}, "What it would get now"), el("div.cards", {}, sections)]);
  }
  return { key: first.key, element, show, end: () => ended.abort() };
}

/** @type {(text?: string) => unknown} */
const mono = (text) => text && el("span.mono", {}, text);

/** @type {(f: Message) => string} */
const versionOf = (f) => (f.family === "ADDRESS_FAMILY_IPV6" ? "IPv6" : "IPv4");

/**
 * card shows facts below a title, or nothing if no fact has a value.
 * @type {(title: string, pairs: unknown[][]) => unknown}
 */
const card = (title, pairs) =>
  pairs.some(([, value]) => value) && el("section", {}, el("h2", {}, title), facts(pairs));

/** @type {(d: Device) => unknown[][]} */
const identity = (d) => [
  ["Name", d.name],
  ["Sent name", d.sent_name !== d.name && d.sent_name],
  ["Host name", d.hostname !== d.name && d.hostname],
  ["Hardware address", mono(d.hardware_address)],
  ["Manufacturer", d.manufacturer],
  ["DUID", mono(d.duid)],
  ["Client ID", d.client.startsWith("id:") && mono(d.client.slice(3))],
  [
    "Vendor class",
    [
      ...new Set(
        (d.last_messages.some((m) => m.vendor_class) ? d.last_messages : d.leases)
          .map((m) => m.vendor_class)
          .filter(Boolean)),
    ].join("; "),
  ],
];

/**
 * network says where the device is in the IP version of a forecast. Without an address, it lists the pools of
 * the device's link.
 * @type {(d: Device, f: Message) => unknown[][]}
 */
function network(d, f) {
  const m = d.last_messages.find((m) => m.family === f.family);
  const sources = [m, ...d.leases.filter((l) => l.address.includes(":") === (versionOf(f) === "IPv6"))];
  const subnet = f.pool_subnet || f.subnet;
  // In a shared network, the other pools may belong to another subnet.
  const pool = (/** @type {string} */ range) =>
    range === f.pool || m?.link === subnet
      ? el("a.mono", { href: pageOfPool(subnet, range) }, range)
      : mono(range);
  /** @type {Message[]} */
  const others = subnet && !f.pool_subnet && !f.guessed ? (f.explanation?.pools ?? []) : [];
  return [
    ["Subnet", subnet && el("a.mono", { href: pageOfSubnet(subnet) }, subnet)],
    ["Pool", f.pool && [pool(f.pool), f.pool_name && ` ${f.pool_name}`]],
    [
      "Pools on its link",
      others.length > 0 &&
        others.map((p) =>
          el("div", {},
            pool(p.range),
            " ",
            el("span.faint", {}, !p.open ? "closed to this device" : Number(p.usage.free) ? "" : "full"))),
    ],
    ["Relay agent", mono(m?.relay)],
    ["Circuit", relayValue(sources.find((x) => x?.circuit_id)?.circuit_id)],
    ["Remote ID", relayValue(sources.find((x) => x?.remote_id)?.remote_id)],
    ["Boot file", !f.guessed && mono(f.explanation?.boot_file)],
    ["Last answer", m?.turn],
  ];
}

/**
 * mayReserve reports whether the user may reserve an address where the device is. A device whose place is
 * unknown can be reserved anywhere.
 * @type {(d: Device) => boolean}
 */
function mayReserve(d) {
  const places = [
    ...d.leases.map((l) => l.address),
    ...d.forecasts.filter((f) => !f.guessed).map((f) => f.subnet),
  ].filter(Boolean);
  return places.length ? places.some((place) => mayIn("ROLE_EDITOR", place)) : may("ROLE_EDITOR");
}

/**
 * reserveButton proposes the address that the device has or has last had, or else a free address in the
 * subnet of the device.
 * @type {(d: Device) => HTMLElement}
 */
function reserveButton(d) {
  const usable = d.leases.filter((l) => l.status !== "LEASE_STATUS_DECLINED" && !l.reserved);
  const l = usable.find((l) => isBound(l) && !l.address.includes(":")) ?? usable[0];
  const propose = async () => {
    const values = l
      ? await ownReservationOf(l.address, l)
      : {
          hardware: [d.hardware_address].filter(Boolean),
          client_id: d.hardware_address ? [] : ["duid:" + d.duid],
        };
    return reserve({ ...values, hostname: d.sent_name ? "" : d.hostname, name: d.sent_name },
      d.forecasts.find((f) => f.subnet)?.subnet);
  };
  return el("button", { onclick: propose }, "Reserve…");
}

/**
 * findings lists the problems of the cluster and of the device's subnets. Their remedies are on the doctor
 * page.
 * @type {(list: Message[], open: boolean) => unknown}
 */
const findings = (list, open) =>
  list.length > 0 &&
  el("details", { open },
    el("summary", {}, `${many(list.length, "finding")} of the doctor may affect this device`),
    el("ul", {},
      list.map((f) => el("li", {}, f.text))),
    el("a", { href: "#/doctor" }, "Show the remedies"));

/**
 * isBound reports whether a lease is still running. Its status stays bound while the address is booked.
 * @type {(l: Message) => boolean}
 */
const isBound = (l) => l.status === "LEASE_STATUS_BOUND" && !(Date.parse(l.end_time) < Date.now());

/** @type {(l: Message) => unknown} */
const endOf = (l) => (l.end_time ? ago(l.end_time) : isBound(l) && l.permanent ? "never" : "");

/** @type {(steps: Message[]) => unknown} */
const bootSteps = (steps) =>
  steps.length > 0 &&
  el("ol.steps", { "aria-label": "The last boot" },
    steps.map((s) =>
      el("li",
        { class: "icon " + ({ sent: "circle-check", running: "loader" }[String(s.result)] ?? "circle-x") },
        s.text)));

/**
 * faultsOf returns a sentence for each reserved address that a device cannot get or has not taken yet, and
 * for a failed boot.
 * @type {(d: Device) => string[]}
 */
function faultsOf(d) {
  const step = d.boot_steps.at(-1);
  const held = d.leases.filter(isBound).map((l) => l.address);
  const due = d.reservations
    .map((r) => r.address)
    .filter(
      (a) =>
        a &&
        !held.includes(a) &&
        held.some((h) => h.includes(":") === a.includes(":")) &&
        d.forecasts.some((f) => f.explanation?.address === a));
  return [
    ...d.blocked.map((b) =>
      b.other_address
        ? `It got ${b.other_address} instead of its reserved address ${b.address}.`
        : `It cannot get its reserved address ${b.address}.`),
    ...due.map(
      (a) => `Its reserved address ${a} is free. Restart the device, so that it takes that address.`),
    ...(["refused", "broken"].includes(step?.result) ? ["Its last boot has failed."] : []),
  ];
}

/**
 * holding says which addresses a device has, or has last had.
 * @type {(d: Device) => unknown[]}
 */
function holding(d) {
  const bound = d.leases.filter(isBound);
  if (bound.length) {
    return [
      "It has ",
      bound.map((l, i) => [
        i ? "; " : "",
        el("span.mono", {}, l.address),
        l.end_time ? [", whose lease ends ", ago(l.end_time)] : " permanently",
      ]),
      ".",
    ];
  }
  const last = d.leases.find(
    (l) => l.status !== "LEASE_STATUS_DECLINED" && l.status !== "LEASE_STATUS_OFFERED");
  return [
    "It has no address. ",
    last
      ? `It had ${last.address}${last.end_time ? ` until ${when(last.end_time)}` : ""}. `
      : d.last_event && `The last event was at ${when(d.last_event.time)}. `,
  ];
}

/**
 * verdict begins with what is wrong with a device, or else with its address. missing lists the nodes whose
 * messages are unknown.
 * @type {(d: Device, missing: string[]) => HTMLElement}
 */
function verdict(d, missing) {
  const bound = d.leases.some(isBound);
  const faults = faultsOf(d).map((text) => el("p", {}, el("strong", {}, text)));
  const has = el("p", {}, el(faults.length ? "span" : "strong", {}, holding(d)));
  const asked = [
    d.last_messages.map((m) => el("p", {}, m.summary)),
    !bound && !d.last_messages.length && el("p", {}, "No node remembers a message from it."),
    bootSteps(d.boot_steps),
  ];
  const advice = [
    d.advice.map((text, i) =>
      el("p.advice", {},
        !i && el("strong", {}, "What to do: "),
        text,
        i === d.advice.length - 1 && [
          " ",
          manual("operations/diagnosis.md#a-client-has-no-address", "More in the manual"),
        ],
      )),
    freeButton(d.blocked),
  ];
  const gaps =
    missing.length > 0 &&
    el("p", {}, `Messages that other nodes have received may be missing: ${missing.join("; ")}.`);
  return el(
    bound && !faults.length && !d.advice.length ? "div.done" : "div.problem",
    {},
    faults,
    bound || faults.length ? [advice, has, asked] : [has, asked, advice],
    gaps);
}

/** @type {(d: Device) => HTMLElement} */
function leasesOf(d) {
  return table("Leases",
    ["Address", "Status", "Subnet", "=Lease ends", "-Booked until", ""],
    d.leases.map((l) => [
      el("a.mono", { href: pageOf(l.address) }, l.address),
      statusOf(l),
      l.subnet && el("a.mono", { href: pageOfSubnet(l.subnet) }, l.subnet),
      el("span.tight", {}, endOf(l)),
      el("span.tight", {}, l.permanent ? "permanent" : ago(l.booked_time)),
      rowMenu(l),
    ]),
  );
}

/**
 * forecast shows what the device would get in one IP version, with a form that asks for another subnet.
 * @param {Device} d
 * @param {Message} first
 * @param {AbortSignal} left
 */
function forecast(d, first, left) {
  const version = versionOf(first);
  const ofFamily = (/** @type {Message} */ x) => x.family === first.family;
  const answer = el("div", {});
  const given = d.last_messages.some(ofFamily)
    ? { placeholder: "as in its last message" }
    : { value: first.subnet };
  const label = field("link", given, `Subnet for ${version}`);
  const input = /** @type {HTMLInputElement} */ (label.control);
  /** @type {AbortController | undefined} */
  let asked;
  /** @type {(d: Device, f: Message, link: string) => unknown} */
  const contentOf = (d, { explanation: r, error, guessed }, link) => {
    if (error) return problem(error);
    const needed =
      !d.leases.some(isBound) || addressesOf(d).some((a) => a.includes(":") === (version === "IPv6"));
    return [
      guessed &&
        !link &&
        el("p.warn", {},
          `The location of the device is unknown, so this result is for the link of ${r.node}. If the ` +
            `device is elsewhere, enter its subnet.`),
      summary(r, version === "IPv4" && d.hardware_address, link, !asked && d.advice.length > 0, needed),
    ];
  };
  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    const link = input.value.trim();
    asked?.abort();
    asked = new AbortController();
    view(answer,
      AbortSignal.any([left, asked.signal]),
      (signal) => get("/v1/devices", { search: d.key, link }, signal),
      ({ devices: [now] }) =>
        contentOf(now, now?.forecasts.find(ofFamily) ?? { error: "The device is no longer known." }, link));
  };
  return {
    element: el("section", {}, answer, el("form.row.low", { onsubmit }, label, el("button", {}, "Explain"))),
    /** @type {(d: Device, f: Message) => void} */
    show(d, f) {
      if (!asked) fill(answer, contentOf(d, f, input.defaultValue));
    },
  };
}

/**
 * summary shows an explanation. advised is true if the verdict of the page already has its remedy. needed is
 * false if the device is served only in the other IP version.
 * @type {(r: Message, hardware: unknown, link: string, advised: boolean, needed: boolean) => unknown}
 */
const summary = (r, hardware, link, advised, needed) => [
  facts([
    ["Reply", r.reply ? replyOf(r) : el(needed ? "span.bad" : "span.faint", {}, "none")],
    ["Outcome", r.outcome_meaning],
    ["Remedy", !advised && r.outcome_advice && r.outcome_remedy],
    ["Lease time", r.lease_time && span(r.lease_time)],
    ["Assumed", r.assumed],
    ["Answered by", r.node],
  ]),
  el("details", {},
    el("summary", {}, "Step by step"),
    table("Steps",
      ["Step", "Result"],
      r.steps.map((/** @type {Message} */ s) => [s.topic, s.text])),
    hardware &&
      el("p", {},
        el("a", { href: "#/explain" + query({ hardware, link }) }, "Explain another message of this device")),
  ),
];

/**
 * messages shows the messages to and from the device, starting when the user presses the button.
 * @type {(d: Device, left: AbortSignal) => unknown}
 */
function messages(d, left) {
  const id = d.duid || d.client.match(/^id:(.*)/)?.[1];
  if (!d.hardware_address && !id) return null;
  const heading = el("h2", {}, "Messages on all nodes");
  if (!may("ROLE_OPERATOR"))
    return [heading, el("p.faint", {}, "To see messages, you need the operator role.")];
  const state = el("p.faint", { role: "status" },
    "Shows whether the messages of the device arrive, and what the nodes answer.");
  const found = el("div", {});
  const begin = el("button",
    {
      onclick: async () => {
        begin.hidden = true;
        const nodes = new Map();
        /** @type {unknown[][]} */
        const list = [];
        const tell = () =>
          fill(state,
            list.length ? "" : "Waiting for a message: restart the device or its network interface. ",
            [...nodes].map(([name, trouble]) =>
              el("span", { class: trouble ? "warn" : "faint" },
                trouble ? `${name}: ${trouble}. ` : `${name} is listening. `)));
        try {
          for await (const { node_name: node, message: m, trouble } of follow("/v1/devices:messages",
            { hardware: d.hardware_address, client_id: d.hardware_address ? "" : id },
            left,
          )) {
            // No timeout: a device can be silent for hours.
            nodes.set(node, trouble);
            if (m) {
              list.unshift([
                el("span.tight", {}, when(m.time, true)),
                node,
                m.sent ? "sent" : "received",
                m.type,
                `${m.source} → ${m.destination}`,
                m.outcome && [el("code", {}, m.outcome), " ", m.outcome_meaning],
              ]);
              list.length = Math.min(list.length, messagesMost);
              fill(found,
                table("Messages, newest first",
                  ["Time", "Node", "-Direction", "Message", "-From and to", "Outcome"],
                  list));
            }
            tell();
          }
        } catch (e) {
          if (left.aborted) return;
          fill(state, problem(/** @type {Error} */ (e)));
        }
        begin.hidden = false;
      },
    },
    "Show messages");
  return [heading, el("div.row", {}, begin, state), found];
}
