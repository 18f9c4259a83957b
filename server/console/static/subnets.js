// The list of subnets, and the page of one subnet with its usage graphs, settings and reservations.
import { all, get, may } from "./api.js";
import { count, el, facts, fill, many, span, svg, table, when } from "./dom.js";
import { reservationTable } from "./reservations.js";
import { paged } from "./search.js";
import { addSubnet, changePool, changeSubnet } from "./subnetforms.js";

export const pageOfSubnet = (prefix) => "#/subnets/" + prefix;

export async function subnets(place, prefix) {
  if (!prefix) {
    if (may("ROLE_EDITOR", true)) place.append(el("div.row", {}, el("button", { onclick: () => addSubnet(place, (s) => { location.hash = pageOfSubnet(s.prefix.trim()); }) }, "New subnet…")));
    const list = await all("/v1/subnets", "subnets", { stale: true });
    const found = el("div", {}, subnetTable(list));
    place.append(el("div.row", {}, el("input.grow", { type: "search", "aria-label": "Search subnets", placeholder: "Name, prefix, shared network or note, or a part of it",
      oninput: ({ target }) => fill(found, subnetTable(subnetsWith(list, target.value), "No matching subnets.")) })), found);
    return;
  }
  fill(place.querySelector("h1"), el("a", { href: "#/subnets" }, "Subnets"), " / ", el("span.mono", {}, prefix));
  document.title = `${prefix} · Port67`;
  const body = el("div", {});
  place.append(body);
  const show = async () => {
    const next = (token) => get("/v1/reservations", { subnet: prefix, stale: true, page_size: 100, page_token: token });
    const [{ subnet }, usage, reserved] = await Promise.all([get("/v1/subnets/" + prefix, { stale: true }), get(`/v1/subnets/${prefix}:usage`), next()]);
    fill(body, subnet.shortages.map((s) => el("div.problem", {}, s.text, s.remedy && el("div", {}, s.remedy))),
      factsOf(subnet), may("ROLE_EDITOR", true) && el("div.row", {}, el("button", { onclick: () => changeSubnet(body, subnet, show) }, "Change subnet…")), el("h2", {}, "Pools"), poolTable(subnet, show),
      may("ROLE_EDITOR", true) && el("div.row", {}, el("button", { onclick: () => changePool(body, prefix, null, show) }, "New pool…")), el("h2", {}, "Addresses in use"), curves(usage),
      el("h2", {}, "Options for clients"), optionTable(subnet.settings.options),
      el("h2", {}, "Settings"), settingsOf(subnet.settings.values),
      el("h2", {}, `Reservations: ${count(subnet.reservation_count)}`),
      paged(reserved, "reservations", next, (list) => reservationTable(list, show, "No reservations.")));
  };
  await show();
}

/** subnetsWith returns the subnets that contain a text in their prefix, shared network, name or note, or in those of their pools. */
export function subnetsWith(list, text) {
  const words = text.trim().toLowerCase();
  return list.filter((s) => [s.prefix, s.shared_network, s.name, s.note, ...s.pools.flatMap((p) => [p.range, p.name, p.note])].some((t) => t.toLowerCase().includes(words)));
}

const factsOf = (s) => facts([
  ["Name", s.name], ["Note", s.note && el("span.lines", {}, s.note)],
  ["Addresses", el("a", { href: "#/map/" + s.prefix }, s.prefix.includes(":") ? "Leases" : "Address map")],
  ["In use", [use(s.usage), `, ${count(s.usage.used)} of `, amount(s.usage.size)]], ["Declined", Number(s.usage.declined) > 0 && count(s.usage.declined)],
  ["Forecast", forecast(s.forecast)], ["Shared network", s.shared_network], ["Relay agents", s.relays.join(", ")], ["Interfaces", s.interfaces.join(", ")],
  ["Only for", s.classes.join(", ")], ["Service address", s.service_address && [s.service_address, s.service_address_node && ` on ${s.service_address_node}`]],
  ["New clients from", when(s.from)], ["New clients until", when(s.until)],
]);

const poolTable = (s, again) => table("Pools", ["Pool", "In use", "#Free", "#-Declined", "-Only for", "-Open", ""], s.pools.map((p) => [
  [el("span.mono", {}, p.range, p.length ? ` in /${p.length}` : ""), p.name && el("div.faint", { title: p.note }, p.name)], use(p.usage), amount(p.usage.free), count(p.usage.declined), p.classes.join(", "),
  [p.from && `from ${when(p.from)}`, p.until && `until ${when(p.until)}`].filter(Boolean).join(" ") || "always",
  may("ROLE_EDITOR", true) && !p.length && el("button.plain", { onclick: ({ target }) => changePool(target, s.prefix, p, again), "aria-label": "Change " + p.range }, "Change"),
]), "No pools: clients only get reserved addresses.");

const optionTable = (list) => table("Options", ["#Code", "Name", "Value", "Set by"], list.map((o) => [o.code, o.name, el("span.mono", {}, o.value), o.source]),
  "No options are set.");

/** settingsOf shows the configured settings. Settings with default values are collapsed. */
function settingsOf(values) {
  const rows = (list) => table("Settings", ["Setting", "Value", "Set by"], list.map((v) => [v.key, el("span.mono", {}, v.value), v.source]), "All settings have their defaults.");
  const plain = values.filter((v) => v.source === "default");
  return [rows(values.filter((v) => v.source !== "default")), el("details", {}, el("summary", {}, many(plain.length, "default")), rows(plain))];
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

/** subnetTable shows the usage of subnets, with a link to the page of each. */
export function subnetTable(list, none = "No subnet is configured yet.") {
  return table("Subnets", ["Subnet", "In use", "#Free", "#-Declined", "Forecast", "-Pools"], list.map((s) => [
    [el("a.mono", { href: pageOfSubnet(s.prefix) }, s.prefix), s.shared_network ? el("span.faint", {}, ` ${s.shared_network}`) : "", s.name && el("div.faint", { title: s.note }, s.name)],
    use(s.usage), amount(s.usage.free), count(s.usage.declined), forecast(s.forecast),
    s.pools.map((p) => el("div.tight", {}, el("span.mono", {}, p.range, p.length ? ` in /${p.length}` : ""), s.pools.length > 1 && [" ", use(p.usage)])),
  ]), none);
}

/** amount formats a number of addresses. From 2^32 on, it shows the nearest power of two. */
const amount = (n) => (n < 2 ** 32 ? count(n) : `2^${Math.round(Math.log2(n))}`);

function use({ used, size }) {
  const full = Number(size);
  return el("span.tight", {}, el("meter", { max: full || 1, low: full * 0.8, high: full * 0.95, optimum: 0, value: used, "aria-hidden": "true" }),
    " ", full ? `${Math.floor(100 * used / full)} %` : "–");
}

function forecast(f) {
  switch (f?.trend) {
    case "TREND_FULL": return el("span.bad", {}, "full");
    case "TREND_FILLING": return el("span.warn", {}, `full in ${span(f.full_in)}`);
    case "TREND_STEADY": return "steady";
    default: return el("span.faint", {}, "not known yet");
  }
}

