// The list of subnets, and the page of one subnet with its usage graphs, settings and reservations.
import { get, may, pathOf } from "./api.js";
import { count, el, facts, fill, many, span, svg } from "./dom.js";
import { devicesOf, go, leasesOf, pageOfSubnet } from "./links.js";
import { subnetLoader } from "./lookup.js";
import { menu } from "./menu.js";
import { reservationTable, reserve } from "./reservations.js";
import { mayIn, mayWrite, mayWriteAny } from "./rights.js";
import { allSubnets, lister } from "./search.js";
import { deletePool, deleteSubnet } from "./subnetdeletion.js";
import { addSubnet, changeGlobalOptions, changePool, changeSubnet } from "./subnetforms.js";
import { dense, table } from "./table.js";
import { when } from "./times.js";
import { view } from "./view.js";

/** @typedef {import("./api.js").Message} Message */

/** @type {import("./links.js").Page} */
export const subnets = (place, name, ...more) => (name ? subnetPage : subnetList)(place, name, ...more);

/**
 * subnetList shows all subnets. The parameters new and router open the form for a new subnet.
 * @type {import("./links.js").Page}
 */
function subnetList(place, _, parameters, left) {
  const found = el("div", {});
  const global = menu("all subnets",
    () =>
      [false, true].map((ipv6) => [
        `Options for all ${ipv6 ? "IPv6" : "IPv4"} subnets`,
        () => changeGlobalOptions(ipv6),
      ]),
    "Global options…");
  const button = el("button.main", { onclick: () => addSubnet() }, "New subnet…");
  place.append(mayWriteAny() ? el("div.row.end", {}, may("ROLE_EDITOR", true) && global, button) : "", found);
  const options = { noun: "subnet", summary: totalsOf, filter: "Name, prefix, shared network or note" };
  view(found, left, allSubnets, (list) => subnetTable(list, options, actionsOf), { every: 5000 });
  const prefix = parameters.get("new");
  if (prefix == null) return;
  history.replaceState(null, "", "#/subnets");
  if (mayWriteAny()) addSubnet({ prefix, routers: parameters.get("router"), asked: true });
  else
    found.before(
      el("p.problem", {},
        `To add the subnet ${prefix}, you need the editor role without a restriction to subnets.`));
}

/** @type {(subnet: Message) => import("./menu.js").Item[]} */
function actionsOf(s) {
  /** @type {import("./menu.js").Item[]} */
  const changes = [
    ["Change", () => changeSubnet(s.prefix)],
    ["New pool", () => changePool(s.prefix)],
    ["Delete", () => deleteSubnet(s), true],
  ];
  return [
    ["Devices", () => go(devicesOf({ subnet: s.prefix }))],
    ["Leases", () => go(leasesOf(s.prefix))],
    ...(mayWrite(s.part) ? changes : []),
  ];
}

/**
 * totalsOf sums up the usage of subnets. IPv6 pools are too large for a meaningful total size.
 * @type {(list: Message[]) => string}
 */
function totalsOf(list) {
  const [four, six] = [false, true].map((is6) => list.filter((s) => s.prefix.includes(":") === is6));
  /** @type {(some: Message[], of: (s: Message) => number) => string} */
  const sum = (some, of) => count(some.reduce((n, s) => n + Number(of(s)), 0));
  return [
    four.length && `${sum(four, usedIn)} IPv4 addresses in use, ${sum(four, (s) => s.usage.free)} free`,
    six.length && `${sum(six, usedIn)} in use for IPv6`,
  ]
    .filter(Boolean)
    .join(", ");
}

/**
 * subnetPage shows a subnet, which is given by its prefix or name. The parameter pool points out a pool.
 * @type {import("./links.js").Page}
 */
function subnetPage(place, name, parameters, left) {
  const body = el("div", {});
  place.append(body);
  const entitle = (/** @type {string} */ text) => {
    fill(place.children[0], el("a", { href: "#/subnets" }, "Subnets"), " / ", el("span.mono", {}, text));
    document.title = `${text} · Port67`;
  };
  entitle(name);
  const loadSubnet = subnetLoader(name);
  /** @type {ReturnType<typeof lister> | undefined} */
  let reservations;
  const load = async (/** @type {AbortSignal} */ signal) => {
    const subnet = await loadSubnet(signal);
    reservations ??= lister("/v1/reservations", "reservations", { subnet: subnet.prefix, stale: true });
    const [usage, reserved] = await Promise.all([
      get(pathOf("subnets", subnet.prefix) + ":usage", {}, signal),
      reservations(signal),
    ]);
    return { subnet, usage, reserved };
  };
  view(body, left, load,
    ({ subnet, usage, reserved }) => {
      entitle(subnet.prefix);
      if (!body.firstChild)
        queueMicrotask(() => body.querySelector("td > [aria-current]")?.scrollIntoView({ block: "center" }));
      return sectionsOf(subnet, usage, reserved, parameters.get("pool"));
    },
    { every: 5000 });
}

/** @type {(subnet: Message, usage: any, reserved: Message, pool: string | null) => unknown[]} */
function sectionsOf(subnet, usage, reserved, pool) {
  const { prefix, overrides = [] } = subnet;
  /** @type {(title: string, allowed: boolean, action: string, onclick: () => unknown) => HTMLElement} */
  const heading = (title, allowed, action, onclick) =>
    el("div.heading", {}, el("h2", {}, title), allowed && el("button", { onclick }, action));
  return [
    subnet.shortages.map((/** @type {Message} */ s) =>
      el("div.problem", {}, s.text, s.remedy && el("div", {}, s.remedy))),
    el("div.row", {},
      el("a.button", { href: devicesOf({ subnet: prefix }) }, "Devices"),
      el("a.button", { href: leasesOf(prefix) }, "Leases"),
      !prefix.includes(":") && el("a.button", { href: "#/map/" + prefix }, "Address map"),
      mayWrite(subnet.part) && [
        el("button.apart", { onclick: () => changeSubnet(prefix) }, "Change subnet…"),
        menu(prefix, () => [["Delete subnet", () => deleteSubnet(subnet), true]]),
      ],
    ),
    factsOf(subnet),
    heading("Pools", mayWrite(subnet.part), "New pool…", () => changePool(prefix)),
    poolTable(subnet, pool),
    subnet.pools.length > 0 && [el("h2", {}, "Pool addresses in use"), curves(usage)],
    el("h2", {}, "Options for clients"),
    overrides.length > 0 &&
      el("p.faint", {}, "Pools and classes replace some of these values: see the next table."),
    optionTable(subnet.settings.options),
    overrides.length > 0 && [
      el("h2", {}, "Values of pools and classes"),
      valueTable("Values of pools and classes", overrides),
    ],
    el("h2", {}, "Settings"),
    settingsOf(subnet.settings.values),
    heading(
      `Reservations: ${count(subnet.reservation_count)}`,
      mayIn("ROLE_EDITOR", prefix),
      "New reservation…",
      () => reserve({}, prefix)),
    reservationTable(reserved.items, "No reservations.", {
      rest: reserved.rest,
      noun: "reservation",
      size: 20,
    }),
  ];
}

/** @type {(caption: string, values: Message[]) => HTMLElement} */
const valueTable = (caption, values) =>
  table(caption,
    ["Setting", "Value", "Set by"],
    values.map((v) => [v.key, el("span.mono", {}, v.value), v.source]),
    "All settings have their defaults.");

/**
 * subnetsWith returns the subnets that contain a text in their prefix, shared network, name or note, or in
 * those of their pools.
 * @type {(list: Message[], text: string) => Message[]}
 */
export function subnetsWith(list, text) {
  const words = text.trim().toLowerCase();
  return list.filter((s) =>
    [
      s.prefix,
      s.shared_network,
      s.name,
      s.note,
      ...s.pools.flatMap((/** @type {Message} */ p) => [p.range, p.name, p.note]),
    ].some((t) => t.toLowerCase().includes(words)),
  );
}

/** @type {(s: Message) => HTMLElement} */
const factsOf = (s) =>
  facts([
    ["Name", s.name],
    ["Note", s.note && el("span.lines", {}, s.note)],
    [
      "In use",
      [
        inUse(s),
        besidePools(s) > 0 &&
          hasPool(s) &&
          `, of which ${count(besidePools(s))} reserved or outside the pools`,
      ],
    ],
    ["Pool usage", hasPool(s) && [use(s.usage), `, ${count(s.usage.used)} of ${amount(s.usage.size)}`]],
    ["Declined", Number(s.usage.declined) > 0 && declined(s.prefix, s.usage)],
    [
      "Excluded",
      s.exclude.length > 0 && s.exclude.map((/** @type {string} */ range) => el("div.mono", {}, range)),
    ],
    ["Forecast", hasPool(s) && forecast(s.forecast)],
    ["Shared network", s.shared_network],
    ["Relay agents", s.relays.join(", ")],
    ["Interfaces", s.interfaces.join(", ")],
    ["Only for", s.classes.join(", ")],
    [
      "Service address",
      s.service_address && [s.service_address, s.service_address_node && ` on ${s.service_address_node}`],
    ],
    ["New clients from", when(s.from)],
    ["New clients until", when(s.until)],
  ]);

/** @type {(s: Message, chosen: string | null) => HTMLElement} */
const poolTable = (s, chosen) =>
  table("Pools",
    ["Pool", "Usage", "#Free", "#-Declined", "-Only for", "-Open", ""],
    s.pools.map((/** @type {Message} */ p) => [
      [
        el("span.mono",
          { "aria-current": p.range === chosen && "true" },
          p.range,
          p.length ? ` in /${p.length}` : ""),
        p.name && el("div.faint", { title: p.note }, p.name),
      ],
      use(p.usage),
      p.closed ? el("span.warn", { title: p.closed }, "closed") : free(p.usage),
      declined(s.prefix, p.usage),
      p.classes.join(", "),
      [p.from && `from ${when(p.from)}`, p.until && `until ${when(p.until)}`].filter(Boolean).join(" ") ||
        (p.closed ? "" : "always"),
      mayWrite(s.part) &&
        menu(p.range, () => [
          ["Change", () => changePool(s.prefix, p)],
          ["Delete", () => deletePool(s.prefix, p), true],
        ]),
    ]),
    "No pools: clients only get reserved addresses.");

/** @type {(list: Message[]) => HTMLElement} */
const optionTable = (list) =>
  table("Options",
    ["#Code", "Name", "Value", "Set by"],
    list.map((o) => [o.code, o.name, el("span.mono", {}, o.value), o.source]),
    "No options are set.");

/**
 * settingsOf shows the configured settings. Settings with default values are collapsed.
 * @type {(values: Message[]) => HTMLElement[]}
 */
function settingsOf(values) {
  const plain = values.filter((v) => v.source === "default");
  return [
    valueTable("Settings",
      values.filter((v) => v.source !== "default")),
    el("details", {}, el("summary", {}, many(plain.length, "default")), valueTable("Defaults", plain)),
  ];
}

/**
 * curves draws the number of addresses in use over time, for the subnet and for each of its pools.
 * @type {(usage: {series: Series[], node_name: string}) => HTMLElement[]}
 */
function curves({ series, node_name: node }) {
  const begin = series[0].samples[0].time;
  return [
    el("div.curves", {},
      series
        .filter((s) => Number(s.size))
        .map((s) => {
          const used = s.samples.map((x) => Number(x.used));
          const words =
            `at most ${count(Math.max(...used))} of ${amount(s.size)}, now ` + `${count(used.at(-1) ?? 0)}`;
          return el("figure", {},
            el("figcaption", {}, s.pool ? el("span.mono", {}, s.pool) : "All pools", ": ", words),
            curve(s, words),
            el("div.ends", {}, el("span", {}, when(s.samples[0].time)), el("span", {}, "now")));
        }),
    ),
    el("p.faint", {},
      `Recorded by ${node} since ${when(begin)}. The graphs cover at most one week, and start again when ` +
        `the node is restarted or the pools change.`),
  ];
}

/** @typedef {{pool: string, size: number, samples: Message[]}} Series */

const day = 86_400_000; // ms

/**
 * curve draws one graph. Its top is the size of the pool, and a vertical line marks each midnight.
 * @type {(series: Series, words: string) => SVGElement}
 */
function curve({ samples, size }, words) {
  const [width, height] = [600, 100];
  const times = samples.map((s) => Date.parse(s.time));
  const [first, last] = [times[0], times[times.length - 1]];
  const x = (/** @type {number} */ t) =>
    last > first ? ((width * (t - first)) / (last - first)).toFixed(1) : 0;
  const y = (/** @type {number} */ used) => (height - height * Math.min(1, used / Number(size))).toFixed(1);
  const line = samples.map((s, i) => `${x(times[i])},${y(s.used)}`);
  if (last === first) line.push(`${width},${y(samples[0].used)}`);
  const midnights = [];
  for (let t = new Date(first).setHours(24, 0, 0, 0); t < last; t += day)
    midnights.push(svg("line", { x1: x(t), x2: x(t), y1: 0, y2: height }));
  return svg("svg",
    {
      class: "use",
      viewBox: `0 0 ${width} ${height}`,
      preserveAspectRatio: "none",
      role: "img",
      "aria-label": `Addresses in use: ${words}`,
    },
    ...midnights,
    svg("polygon", { points: `0,${height} ${line.join(" ")} ${width},${height}` }),
    svg("polyline", { points: line.join(" ") }));
}

/** @type {import("./table.js").Options["csv"]} */
const csv = () => ({
  subnet: (s) => s.prefix,
  name: (s) => s.name,
  shared_network: (s) => s.shared_network,
  pools: (s) => s.pools.map((/** @type {Message} */ p) => p.range).join(" "),
  ...Object.fromEntries(
    ["size", "used", "free", "bound", "declined"].map((name) => [
      name,
      (/** @type {Message} */ s) => s.usage[name],
    ]),
  ),
  reservations: (s) => s.reservation_count,
  note: (s) => s.note,
});

/**
 * subnetTable shows the usage of subnets, with a link to the page of each. options are those of table.
 * actions returns the menu of a subnet.
 * @type {(list: Message[], options?: import("./table.js").Options, actions?: typeof actionsOf) =>
 *   HTMLElement}
 */
export function subnetTable(list, options, actions) {
  const words = (/** @type {Message} */ s) =>
    [s.note, ...s.pools.flatMap((/** @type {Message} */ p) => [p.name, p.note])].join(" ");
  return dense(
    table("Subnets",
      [
        "Subnet",
        "Name",
        "Usage",
        "#In use",
        "#Free",
        "#=Declined",
        "-Forecast",
        "=Pools",
        ...(actions ? [""] : []),
      ],
      list,
      "This node knows no subnet yet.",
      {
        ...options,
        csv,
        words,
        cellsOf: (s) => [
          el("a.mono", { href: pageOfSubnet(s.prefix) }, s.prefix),
          [
            s.name && el("span", { title: s.note }, s.name),
            s.shared_network && el("span.faint", {}, ` ${s.shared_network}`),
          ],
          useOf(s),
          inUse(s),
          free(s.usage),
          declined(s.prefix, s.usage),
          hasPool(s) && forecast(s.forecast),
          s.pools.map((/** @type {Message} */ p) =>
            el("div.tight", {},
              el("span.mono", {}, p.range, p.length ? ` in /${p.length}` : ""),
              s.pools.length > 1 && [" ", use(p.usage)])),
          ...(actions ? [menu(s.prefix, () => actions(s))] : []),
        ],
      },
    ));
}

/**
 * briefTable shows only the names and the usage of subnets.
 * @type {(size: number) => import("./table.js").Table}
 */
export const briefTable = (size) =>
  dense(
    table("Subnets", ["Name", "Usage", "#In use", "#-Free"], [], "This node knows no subnet yet.", {
      size,
      cellsOf: (s) => [
        [
          el(s.name ? "a" : "a.mono", { href: pageOfSubnet(s.prefix) }, s.name || s.prefix),
          s.name && el("span.mono.faint", {}, " ", s.prefix),
        ],
        useOf(s),
        inUse(s),
        free(s.usage),
      ],
    }),
  );

/** @type {(s: Message) => boolean} */
const hasPool = (s) => Number(s.usage.size) > 0;

/**
 * besidePools returns the number of bound addresses that no pool counts. These are usually reserved.
 * @type {(s: Message) => number}
 */
const besidePools = (s) => Math.max(0, s.bound_count - s.usage.bound);

/** @type {(s: Message) => number} */
const usedIn = (s) => Number(s.usage.used) + besidePools(s);

/**
 * useOf shows how full the pools of a subnet are, or the number of its reservations if it has nothing else.
 * @type {(s: Message) => HTMLElement}
 */
const useOf = (s) =>
  hasPool(s) || !s.reservation_count
    ? use(s.usage)
    : el("span.tight.faint", { "data-sort": "" }, `${count(s.reservation_count)} reserved`);

/** @type {(s: Message) => HTMLElement} */
const inUse = (s) =>
  el("a",
    {
      href: leasesOf(s.prefix),
      title:
        "Addresses that clients have, and pool addresses that no other client can get. The list of leases " +
        "also has past leases.",
    },
    count(usedIn(s)));

/** @type {(prefix: string, usage: Message) => unknown} */
const declined = (prefix, usage) =>
  Number(usage.declined)
    ? el("a", { href: leasesOf(prefix) + "&statuses=LEASE_STATUS_DECLINED" }, count(usage.declined))
    : "0";

/** @type {(usage: Message) => HTMLElement} */
const free = (usage) => el("span", { "data-sort": usage.free }, amount(usage.free));

/**
 * amount formats a number of addresses. From 2^32 on, it shows the nearest power of two.
 * @type {(n: number) => string}
 */
const amount = (n) => (n < 2 ** 32 ? count(n) : `2^${Math.round(Math.log2(n))}`);

/** @type {(usage: Message) => HTMLElement} */
function use({ used, size }) {
  const full = Number(size);
  return el("span.tight", { "data-sort": full ? used / full : "" },
    el("meter", {
      max: full || 1,
      low: full * 0.8,
      high: full * 0.95,
      optimum: 0,
      value: used,
      "aria-hidden": "true",
    }),
    " ",
    full ? `${Math.floor((100 * used) / full)} %` : "–");
}

/** @type {(f?: Message) => HTMLElement} */
function forecast(f) {
  switch (f?.trend) {
    case "TREND_FULL":
      return el("span.bad", { "data-sort": 0 }, "full");
    case "TREND_FILLING":
      return el("span.warn", { "data-sort": parseFloat(f.full_in) }, `full in ${span(f.full_in)}`);
    case "TREND_STEADY":
      return el("span", { "data-sort": Number.MAX_VALUE }, "steady");
    default:
      return el("span.faint", { "data-sort": "" }, "not known yet");
  }
}
