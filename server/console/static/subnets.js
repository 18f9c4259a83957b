// The list of subnets, and the page of one subnet with its usage graphs, settings and reservations.
import { get, may } from "./api.js";
import { count, el, facts, fill, many, repeat, span, svg, when } from "./dom.js";
import { devicesOf, leasesOf, pageOfSubnet } from "./links.js";
import { menu } from "./menu.js";
import { reservationTable, reserve } from "./reservations.js";
import { mayIn } from "./rights.js";
import { allSubnets, begin } from "./search.js";
import { addSubnet, changeGlobalOptions, changePool, changeSubnet, deletePool, deleteSubnet } from "./subnetforms.js";
import { dense, table } from "./table.js";

export const subnetsEvery = 10_000; // ms

const mayChange = () => may("ROLE_EDITOR", true);

export const subnets = (place, prefix, parameters, left) => (prefix ? subnetPage(place, prefix, parameters.get("pool")) : subnetList(place, parameters, left));

/** subnetList shows all subnets. The parameters new and router open the form for a new subnet with these values. */
async function subnetList(place, parameters, left) {
  const add = (values) => addSubnet(place, (s) => { location.hash = pageOfSubnet(s.prefix.trim()); }, values);
  const found = el("div", {});
  const show = async () => (found.firstChild ? found.firstChild.update(await allSubnets()) : fill(found, subnetTable(await allSubnets(), undefined, {
    noun: "subnet", summary: totalsOf, filter: "Name, prefix, shared network or note",
    actions: (s) => [["Devices", () => { location.hash = devicesOf({ subnet: s.prefix }); }], ["Leases", () => { location.hash = leasesOf(s.prefix); }], ...mayChange()
      ? [["Change", () => changeSubnet(place, s.prefix, show)], ["New pool", () => changePool(place, s.prefix, null, show)], ["Delete", () => deleteSubnet(place, s, show, show), true]] : []],
  })));
  const global = menu("all subnets", () => [false, true].map((ipv6) => [`Options for all ${ipv6 ? "IPv6" : "IPv4"} subnets`, () => changeGlobalOptions(place, ipv6, show)]), "Global options…");
  place.append(mayChange() ? el("div.row.end", {}, global, el("button.main", { onclick: () => add() }, "New subnet…")) : "", found);
  // New rows would take the focus from the user.
  await repeat(subnetsEvery, left, async () => found.querySelector("tbody:focus-within") || show());
  if (!parameters.has("new") || !place.isConnected) return;
  history.replaceState(null, "", "#/subnets");
  if (mayChange()) add({ prefix: parameters.get("new"), routers: parameters.get("router"), asked: true });
  else found.before(el("p.problem", {}, `To add the subnet ${parameters.get("new")}, you need the editor role without a restriction to subnets.`));
}

/** totalsOf sums up the usage of subnets. IPv6 pools are too large for a meaningful total size. */
function totalsOf(list) {
  const [four, six] = [false, true].map((is6) => list.filter((s) => s.prefix.includes(":") === is6));
  const sum = (some, of) => count(some.reduce((n, s) => n + Number(of(s)), 0));
  return [four.length && `${sum(four, usedIn)} IPv4 addresses in use, ${sum(four, (s) => s.usage.free)} free`, six.length && `${sum(six, usedIn)} in use for IPv6`].filter(Boolean).join(", ");
}

/** subnetPage shows a subnet. pool, if given, is the range of the pool to point out. */
async function subnetPage(place, prefix, pool) {
  fill(place.querySelector("h1"), el("a", { href: "#/subnets" }, "Subnets"), " / ", el("span.mono", {}, prefix));
  document.title = `${prefix} · Port67`;
  const body = el("div", {});
  place.append(body);
  const gone = () => fill(body, el("p", {}, el("a", { href: "#/subnets" }, "All subnets")));
  const heading = (title, button) => el("div.heading", {}, el("h2", {}, title), button);
  const show = async () => {
    const [{ subnet }, usage, reserved] = await Promise.all([get("/v1/subnets/" + prefix, { stale: true }), get(`/v1/subnets/${prefix}:usage`),
      begin("/v1/reservations", "reservations", { subnet: prefix, stale: true })]);
    fill(body, subnet.shortages.map((s) => el("div.problem", {}, s.text, s.remedy && el("div", {}, s.remedy))),
      el("div.row", {}, el("a.button", { href: devicesOf({ subnet: prefix }) }, "Devices"), el("a.button", { href: leasesOf(prefix) }, "Leases"), !prefix.includes(":") && el("a.button", { href: "#/map/" + prefix }, "Address map"),
        mayChange() && [el("button.apart", { onclick: () => changeSubnet(body, prefix, show) }, "Change subnet…"),
          menu(prefix, () => [["Delete subnet", () => deleteSubnet(body, subnet, gone, show), true]])]),
      factsOf(subnet),
      heading("Pools", mayChange() && el("button", { onclick: () => changePool(body, prefix, null, show) }, "New pool…")), poolTable(body, subnet, show, pool),
      subnet.pools.length > 0 && [el("h2", {}, "Pool addresses in use"), curves(usage)],
      el("h2", {}, "Options for clients"), optionTable(subnet.settings.options),
      el("h2", {}, "Settings"), settingsOf(subnet.settings.values),
      heading(`Reservations: ${count(subnet.reservation_count)}`, mayIn("ROLE_EDITOR", prefix) && el("button", { onclick: () => reserve({}, show, prefix) }, "New reservation…")),
      reservationTable(reserved.items, show, "No reservations.", { rest: reserved.rest, noun: "reservation", size: 20 }));
  };
  await show();
  body.querySelector("td > [aria-current]")?.scrollIntoView({ block: "center" });
}

/** subnetsWith returns the subnets that contain a text in their prefix, shared network, name or note, or in those of their pools. */
export function subnetsWith(list, text) {
  const words = text.trim().toLowerCase();
  return list.filter((s) => [s.prefix, s.shared_network, s.name, s.note, ...s.pools.flatMap((p) => [p.range, p.name, p.note])].some((t) => t.toLowerCase().includes(words)));
}

const factsOf = (s) => facts([
  ["Name", s.name], ["Note", s.note && el("span.lines", {}, s.note)],
  ["In use", [inUse(s), besidePools(s) > 0 && hasPool(s) && `, of which ${count(besidePools(s))} reserved or outside the pools`]],
  ["Pool usage", hasPool(s) && [use(s.usage), `, ${count(s.usage.used)} of ${amount(s.usage.size)}`]], ["Declined", Number(s.usage.declined) > 0 && declined(s.prefix, s.usage)],
  ["Excluded", s.exclude.length > 0 && s.exclude.map((range) => el("div.mono", {}, range))],
  ["Forecast", hasPool(s) && forecast(s.forecast)], ["Shared network", s.shared_network], ["Relay agents", s.relays.join(", ")], ["Interfaces", s.interfaces.join(", ")],
  ["Only for", s.classes.join(", ")], ["Service address", s.service_address && [s.service_address, s.service_address_node && ` on ${s.service_address_node}`]],
  ["New clients from", when(s.from)], ["New clients until", when(s.until)],
]);

const poolTable = (place, s, again, chosen) => table("Pools", ["Pool", "Usage", "#Free", "#-Declined", "-Only for", "-Open", ""], s.pools.map((p) => [
  [el("span.mono", { "aria-current": p.range === chosen && "true" }, p.range, p.length ? ` in /${p.length}` : ""), p.name && el("div.faint", { title: p.note }, p.name)], use(p.usage), free(p.usage), declined(s.prefix, p.usage), p.classes.join(", "),
  [p.from && `from ${when(p.from)}`, p.until && `until ${when(p.until)}`].filter(Boolean).join(" ") || "always",
  mayChange() && menu(p.range, () => [["Change", () => changePool(place, s.prefix, p, again)], ["Delete", () => deletePool(place, s.prefix, p, again), true]]),
]), "No pools: clients only get reserved addresses.");

const optionTable = (list) => table("Options", ["#Code", "Name", "Value", "Set by"], list.map((o) => [o.code, o.name, el("span.mono", {}, o.value), o.source]),
  "No options are set.");

/** settingsOf shows the configured settings. Settings with default values are collapsed. */
function settingsOf(values) {
  const rows = (caption, list) => table(caption, ["Setting", "Value", "Set by"], list.map((v) => [v.key, el("span.mono", {}, v.value), v.source]), "All settings have their defaults.");
  const plain = values.filter((v) => v.source === "default");
  return [rows("Settings", values.filter((v) => v.source !== "default")), el("details", {}, el("summary", {}, many(plain.length, "default")), rows("Defaults", plain))];
}

/** curves draws the number of addresses in use over time, for the subnet and for each of its pools. */
function curves({ series, node_name: node }) {
  const begin = series[0].samples[0].time;
  return [el("div.curves", {}, series.filter((s) => Number(s.size)).map((s) => {
    const used = s.samples.map((x) => Number(x.used));
    const words = `at most ${count(Math.max(...used))} of ${amount(s.size)}, now ${count(used.at(-1))}`;
    return el("figure", {}, el("figcaption", {}, s.pool ? el("span.mono", {}, s.pool) : "All pools", ": ", words), curve(s, words),
      el("div.ends", {}, el("span", {}, when(s.samples[0].time)), el("span", {}, "now")));
  })), el("p.faint", {}, `Recorded by ${node} since ${when(begin)}. The graphs cover at most one week, and start again when the node is restarted or the pools change.`)];
}

const day = 86_400_000; // ms

/** curve draws one graph. Its top is the size of the pool, and a vertical line marks each midnight. */
function curve({ samples, size }, words) {
  const [width, height] = [600, 100];
  const times = samples.map((s) => Date.parse(s.time));
  const [first, last] = [times[0], times.at(-1)];
  const x = (t) => (last > first ? (width * (t - first) / (last - first)).toFixed(1) : 0);
  const y = (used) => (height - height * Math.min(1, used / Number(size))).toFixed(1);
  const line = samples.map((s, i) => `${x(times[i])},${y(s.used)}`);
  if (last === first) line.push(`${width},${y(samples.at(-1).used)}`);
  const midnights = [];
  for (let t = new Date(first).setHours(24, 0, 0, 0); t < last; t += day) midnights.push(svg("line", { x1: x(t), x2: x(t), y1: 0, y2: height }));
  return svg("svg", { class: "use", viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: "none", role: "img", "aria-label": `Addresses in use: ${words}` },
    ...midnights, svg("polygon", { points: `0,${height} ${line.join(" ")} ${width},${height}` }), svg("polyline", { points: line.join(" ") }));
}

const csv = () => ({
  subnet: (s) => s.prefix, name: (s) => s.name, shared_network: (s) => s.shared_network, pools: (s) => s.pools.map((p) => p.range).join(" "),
  ...Object.fromEntries(["size", "used", "free", "bound", "declined"].map((name) => [name, (s) => s.usage[name]])),
  reservations: (s) => s.reservation_count, note: (s) => s.note,
});

/** subnetTable shows the usage of subnets, with a link to the page of each. options are those of table, and actions, which returns the menu of a subnet. */
export function subnetTable(list, none = "This node knows no subnet yet.", { actions, ...options } = {}) {
  const words = (s) => [s.note, ...s.pools.flatMap((p) => [p.name, p.note])].join(" ");
  return dense(table("Subnets", ["Subnet", "Name", "Usage", "#In use", "#Free", "#=Declined", "-Forecast", "=Pools", ...actions ? [""] : []], list, none, { ...options, csv, words, cellsOf: (s) => [
    el("a.mono", { href: pageOfSubnet(s.prefix) }, s.prefix), [s.name && el("span", { title: s.note }, s.name), s.shared_network && el("span.faint", {}, ` ${s.shared_network}`)],
    useOf(s), inUse(s), free(s.usage), declined(s.prefix, s.usage), hasPool(s) && forecast(s.forecast),
    s.pools.map((p) => el("div.tight", {}, el("span.mono", {}, p.range, p.length ? ` in /${p.length}` : ""), s.pools.length > 1 && [" ", use(p.usage)])),
    ...actions ? [menu(s.prefix, () => actions(s))] : [],
  ] }));
}

/** briefTable shows only the names and the usage of subnets. */
export const briefTable = (size) => dense(table("Subnets", ["Name", "Usage", "#In use", "#-Free"], [], "This node knows no subnet yet.", { size, cellsOf: (s) => [
  [el(s.name ? "a" : "a.mono", { href: pageOfSubnet(s.prefix) }, s.name || s.prefix), s.name && el("span.mono.faint", {}, " ", s.prefix)], useOf(s), inUse(s), free(s.usage)] }));

const hasPool = (s) => Number(s.usage.size) > 0;

/** besidePools returns the number of bound addresses that no pool counts. These are usually reserved. */
const besidePools = (s) => Math.max(0, s.bound_count - s.usage.bound);

const usedIn = (s) => Number(s.usage.used) + besidePools(s);

/** useOf shows how full the pools of a subnet are, or the number of its reservations if it has nothing else. */
const useOf = (s) => (hasPool(s) || !s.reservation_count ? use(s.usage) : el("span.tight.faint", { "data-sort": "" }, `${count(s.reservation_count)} reserved`));

const inUse = (s) => el("a", { href: leasesOf(s.prefix), title: "Addresses that clients have, and pool addresses that no other client can get. The list of leases also has past leases." }, count(usedIn(s)));

const declined = (prefix, usage) => (Number(usage.declined) ? el("a", { href: leasesOf(prefix) + "&statuses=LEASE_STATUS_DECLINED" }, count(usage.declined)) : "0");

const free = (usage) => el("span", { "data-sort": usage.free }, amount(usage.free));

/** amount formats a number of addresses. From 2^32 on, it shows the nearest power of two. */
const amount = (n) => (n < 2 ** 32 ? count(n) : `2^${Math.round(Math.log2(n))}`);

function use({ used, size }) {
  const full = Number(size);
  return el("span.tight", { "data-sort": full ? used / full : "" }, el("meter", { max: full || 1, low: full * 0.8, high: full * 0.95, optimum: 0, value: used, "aria-hidden": "true" }),
    " ", full ? `${Math.floor(100 * used / full)} %` : "–");
}

function forecast(f) {
  switch (f?.trend) {
    case "TREND_FULL": return el("span.bad", { "data-sort": 0 }, "full");
    case "TREND_FILLING": return el("span.warn", { "data-sort": parseFloat(f.full_in) }, `full in ${span(f.full_in)}`);
    case "TREND_STEADY": return el("span", { "data-sort": Number.MAX_VALUE }, "steady");
    default: return el("span.faint", { "data-sort": "" }, "not known yet");
  }
}

