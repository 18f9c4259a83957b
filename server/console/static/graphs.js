// The graphs of the whole cluster's work in the last day, with marks for alarms and changes of the
// configuration.
import { get } from "./api.js";
import { count, el, fill, many, person, svg, word } from "./dom.js";
import { pastAlarms } from "./history.js";
import { keep } from "./refresh.js";

/**
 * @typedef {{end_time: string, nodes: number, leases: string, mean_wait?: string, longest_wait?: string,
 *   waiting_devices: number}} Sample
 * @typedef {{end: number, leases: number, mean: number, longest: number, waiting: number, nodes: number}}
 *   Point in ms; NaN: no value
 * @typedef {{from: number, to: number, tone: string, text: string}} Mark in ms; tone: a severity, or "config"
 * @typedef {{title: string, href?: string, format: (value: number) => string, floor: number,
 *   lines: {name: string, of: (points: Point[]) => number}[]}} Graph
 */

const day = 86_400_000,
  hour = 3600_000,
  zoomed = 300_000,
  shortest = 60_000; // ms
const pause = 1000; // ms between two requests
const wholeEvery = 60; // requests; a node learns of older samples when a cut line is mended
const marksEvery = 10; // requests
const recent = 3; // the number of samples in a current value
const columns = 180; // the maximum number of points in a graph
const width = 1000,
  height = 100,
  markWidth = 5; // of a graph's own coordinates

/** @param {number[]} values */
const known = (values) => values.filter((v) => !Number.isNaN(v));
/** @param {number[]} values */
const mean = (values) => known(values).reduce((sum, v) => sum + v, 0) / known(values).length;
/** @param {number[]} values */
const most = (values) => (known(values).length ? Math.max(...known(values)) : NaN);
/** @param {number} v */
const amount = (v) => (v < 10 ? String(Number(v.toFixed(1))) : count(Math.round(v)));
/** @param {number} ms */
const clock = (ms) => new Date(ms).toTimeString().slice(0, 8);

/** @type {Graph[]} */
const graphs = [
  {
    title: "Leases per second",
    format: amount,
    floor: 2,
    lines: [{ name: "granted or renewed", of: (list) => mean(list.map((p) => p.leases)) }],
  },
  {
    title: "Waiting time for an answer",
    format: (ms) => (ms < 1000 ? amount(ms) + " ms" : amount(ms / 1000) + " s"),
    floor: 10,
    lines: [
      { name: "mean", of: (list) => mean(list.map((p) => p.mean)) },
      { name: "longest", of: (list) => most(list.map((p) => p.longest)) },
    ],
  },
  {
    title: "Devices without an address",
    href: "#/devices?state=without_address",
    format: amount,
    floor: 2,
    lines: [{ name: "waiting now", of: (list) => most(list.map((p) => p.waiting)) }],
  },
];

/**
 * roundUp returns the next round number whose half is also round.
 * @param {number} v
 */
function roundUp(v) {
  const unit = 10 ** Math.floor(Math.log10(v));
  return unit * ([1, 2, 4, 6, 8].find((f) => f * unit >= v) ?? 10);
}

/**
 * pathsOf returns a line and the area below it. A missing value is a gap.
 * @param {number[]} values
 * @param {number} top
 */
function pathsOf(values, top) {
  const [line, area] = [/** @type {string[]} */ ([]), /** @type {string[]} */ ([])];
  values.forEach((v, i) => {
    if (Number.isNaN(v)) return;
    const [from, x, to] = [0, 0.5, 1].map((part) => ((i + part) * width) / values.length);
    const y = height - (height * v) / top;
    const [first, last] = [Number.isNaN(values[i - 1] ?? NaN), Number.isNaN(values[i + 1] ?? NaN)];
    line.push(first ? `M${from},${y}` : "", `L${x},${y}`, last ? `H${to}` : "");
    area.push(first ? `M${from},${height} V${y}` : "", `L${x},${y}`, last ? `H${to} V${height}` : "");
  });
  return { line: line.join(" "), area: area.join(" ") };
}

/**
 * panel creates one graph. point receives the position that the user points at, from 0 to 1, or null.
 * @param {Graph} g
 * @param {(at: (before: number | null) => number | null) => void} point
 */
function panel(g, point) {
  const [values, scale, ends] = [
    el("p.values", {}),
    el("div.scale", { "aria-hidden": "true" }),
    el("div.ends", {}),
  ];
  const drawing = svg("svg", {
    viewBox: `0 0 ${width} ${height}`,
    preserveAspectRatio: "none",
    "aria-hidden": "true",
  });
  const plot = el("div.plot",
    {
      tabindex: 0,
      role: "slider",
      "aria-label": `${g.title}: time`,
      "aria-valuemin": 0,
      "aria-valuemax": 100,
      "aria-valuenow": 100,
    },
    drawing,
    scale);
  plot.onpointermove = (event) =>
    point(() => (event.clientX - plot.getBoundingClientRect().left) / plot.clientWidth);
  plot.onpointerleave = plot.onblur = () => point(() => null);
  plot.onkeydown = (event) => {
    const by = { ArrowLeft: -1 / 60, ArrowRight: 1 / 60, Home: -1, End: 1 }[event.key];
    if (!by) return;
    event.preventDefault();
    point((before) => Math.min(1, Math.max(0, (before ?? 1) + by)));
  };
  /**
   * @param {{buckets: Point[][], short: boolean[], from: number, to: number, chosen: number, shown: Point[],
   *   marks: Mark[]}} view
   */
  const draw = ({ buckets, short, from, to, chosen, shown, marks }) => {
    const x = (/** @type {number} */ t) =>
      Math.min(width - markWidth, Math.max(0, (width * (t - from)) / (to - from)));
    const series = g.lines.map((l) => buckets.map(l.of));
    const top = roundUp(most([g.floor, 1.05 * most(series.flat())]));
    const column = width / buckets.length;
    const paths = series.map((s) => pathsOf(s, top));
    drawing.replaceChildren(
      svg("path", {
        class: "short",
        d: short.map((is, i) => (is ? `M${i * column},0 h${column} V${height} h${-column}` : "")).join(" "),
      }),
      svg("path", { class: "grid", d: `M0,0 H${width} M0,${height / 2} H${width} M0,${height} H${width}` }),
      svg("path", { class: "area", d: paths[0].area }),
      ...paths.map((p, i) => svg("path", { class: "series s" + i, d: p.line })).reverse(),
      ...marks.map((m) =>
        svg("path",
          {
            class: "mark " + m.tone,
            d:
              m.tone === "config"
                ? `M${x(m.from)},0 V${height}`
                : `M${x(m.from)},${m.tone === "critical" ? -13 : -9} H${x(m.to) + markWidth} v3 ` +
                  `H${x(m.from)} z`,
          },
          svg("title", {}, m.text))),
      svg("path", { class: "cursor", d: chosen < 0 ? "" : `M${(chosen + 0.5) * column},0 V${height}` }));
    fill(scale,
      [top, top / 2].map((v) => el("span", {}, g.format(v))));
    fill(ends,
      [from, (from + to) / 2, to].map((t) => el("span", {}, clock(t))));
    fill(values,
      g.lines.map((l, i) =>
        el(
          "span.s" + i,
          {},
          el("b", {}, Number.isNaN(l.of(shown)) ? "–" : g.format(l.of(shown))),
          " ",
          l.name,
          " ")),
      chosen >= 0 && el("span.at", {}, "at " + clock(from + ((chosen + 1) * (to - from)) / buckets.length)));
    if (chosen >= 0 || document.activeElement !== plot) {
      // A screen reader would announce each change.
      plot.ariaValueNow = String(chosen < 0 ? 100 : Math.round((100 * chosen) / buckets.length));
      plot.ariaValueText = values.textContent;
    }
  };
  return {
    element: el("figure.graph", {},
      el("figcaption", {}, g.href ? el("a", { href: g.href }, g.title) : g.title),
      values,
      plot,
      ends),
    draw,
  };
}

/**
 * samplesSince fetches the samples of the last hour or, if ofDay is true, those of the last day.
 * @param {number} since in ms
 * @param {boolean} ofDay
 * @param {AbortSignal} signal
 * @returns {Promise<{period: number, points: Point[]}>}
 */
async function samplesSince(since, ofDay, signal) {
  /** @type {{period: string, samples: Sample[]}} */
  const answer = await get("/v1/activity", { since: new Date(since).toISOString(), day: ofDay }, signal);
  const period = 1000 * parseFloat(answer.period);
  return {
    period,
    points: answer.samples.map((s) => ({
      end: Date.parse(s.end_time),
      leases: (1000 * Number(s.leases)) / period,
      waiting: s.waiting_devices,
      nodes: s.nodes,
      mean: 1000 * parseFloat(s.mean_wait ?? ""),
      longest: 1000 * parseFloat(s.longest_wait ?? ""),
    })),
  };
}

/**
 * marksOfDay returns the warnings, the critical alarms and the changes of the configuration of the last day.
 * @param {AbortSignal} signal
 * @returns {Promise<Mark[]>}
 */
async function marksOfDay(signal) {
  /**
   * @type {[import("./history.js").Entry[], {revisions: {revision: string, create_time: string,
   *   author: string}[]}]}
   */
  const [entries, { revisions }] = await Promise.all([
    pastAlarms(Date.now() - day, signal),
    get("/v1/config/revisions", { stale: true, all_parts: true }, signal).catch(() => ({ revisions: [] })),
  ]);
  // A revision that has changed several parts is listed for each.
  const distinct = revisions.filter((r, i) => r.revision !== revisions[i - 1]?.revision);
  return [
    ...entries.flatMap(({ alarm: a, end_time: end, spans }) =>
      (spans.length ? spans : [{ start_time: a.start_time, end_time: end ?? "" }]).map((s, i, list) => ({
        from: Date.parse(s.start_time),
        to: !end && i === list.length - 1 ? Infinity : Date.parse(s.end_time),
        tone: word(a.severity, "ALARM_SEVERITY_"),
        text: a.title,
      })),
    ),
    ...distinct.map((r) => ({
      from: Date.parse(r.create_time),
      to: Date.parse(r.create_time),
      tone: "config",
      text: `Revision ${r.revision} by ${person(r.author)?.textContent}`,
    })),
  ].filter((m) => m.tone !== "notice");
}

/**
 * activityGraphs fills place with the graphs, and keeps them current until left is aborted. members returns
 * the number of nodes.
 * @param {HTMLElement} place
 * @param {() => number} members
 * @param {AbortSignal} left
 */
export function activityGraphs(place, members, left) {
  /** @type {Point[]} */
  let points = [];
  /** @type {number | null} */
  let pointed = null;
  /** @type {Point[]} */
  let minutes = [];
  /** @type {Mark[]} */
  let marks = [];
  let fine = 2000; // ms between two samples
  let range = day;
  let round = 0;
  const panels = graphs.map((g) =>
    panel(g, (at) => {
      pointed = at(pointed);
      draw();
    }),
  );
  const [note, marked] = [el("span.faint", {}), el("p.mark-legend.faint", {})];
  const choices = Object.entries({ "Last 24 hours": day, "Last hour": hour, "Last 5 minutes": zoomed }).map(
    ([title, ms]) =>
      el("button",
        {
          "aria-pressed": String(ms === range),
          onclick: () => {
            range = ms;
            for (const b of choices) b.ariaPressed = String(b.textContent === title);
            draw();
          },
        },
        title));
  fill(place,
    el("div.heading", {},
      el("h2", {}, "All nodes together"),
      note,
      el("div.choice", { role: "group", "aria-label": "Period of the graphs" }, choices)),
    el("div.graphs", {},
      panels.map((p) => p.element)),
    marked);

  function draw() {
    // The axis begins with the first sample, so that the first minutes of a cluster fill the graph. Only the
    // last hour has fine samples.
    const coarse = range > hour && minutes.length > 0 && minutes[0].end < (points[0]?.end ?? Infinity);
    const [drawn, period] = coarse ? [minutes, shortest] : [points, fine];
    const last = Math.max(points.at(-1)?.end ?? 0, drawn.at(-1)?.end ?? 0) || Date.now();
    const span = Math.min(range, Math.max(shortest, last - (drawn[0]?.end ?? last) + period));
    const step = period * Math.ceil(span / period / columns);
    const to = Math.ceil(last / step) * step;
    const buckets = Array.from({ length: Math.ceil(span / step) }, () => /** @type {Point[]} */ ([]));
    const short = buckets.map(() => false);
    let usual = 0; // A node that joins is not missing before it has joined.
    for (const p of drawn) {
      const i = buckets.length - 1 - Math.floor((to - p.end) / step);
      usual = Math.min(members(), Math.max(usual, p.nodes));
      if (i < 0) continue;
      buckets[i].push(p);
      short[i] ||= p.nodes < usual;
    }
    const chosen =
      pointed == null ? -1 : Math.max(0, Math.min(buckets.length - 1, Math.floor(pointed * buckets.length)));
    const shown = buckets[chosen] ?? points.slice(-recent);
    const from = to - buckets.length * step;
    const within = (/** @type {number} */ a, /** @type {number} */ b) =>
      marks.filter((m) => m.to >= a && m.from <= b);
    for (const p of panels) p.draw({ buckets, short, from, to, chosen, shown, marks: within(from, to) });
    const named =
      chosen < 0
        ? Object.entries({
            critical: "critical alarm",
            warning: "warning",
            config: "change of the configuration",
          })
            .map(([tone, text]) => ({ tone, text }))
            .filter(({ tone }) => within(from, to).some((m) => m.tone === tone))
        : within(from + (chosen - 1) * step, from + (chosen + 2) * step);
    fill(marked,
      named.map((m) => el("span", {}, el("i", { class: "mark " + m.tone }), m.text)));
    const reporting = points.at(-1)?.nodes ?? members();
    fill(note,
      short.includes(true) && [el("i.shaded", {}), "not all nodes reported"],
      reporting < members() && ` (now ${reporting} of ${many(members(), "node")})`);
  }

  /** @param {AbortSignal} signal */
  async function load(signal) {
    const since = round % wholeEvery && points.length ? points[points.length - 1].end - 10 * fine : 0;
    const answer = await samplesSince(since, false, signal);
    fine = answer.period;
    points = points.filter((p) => p.end < since).concat(answer.points);
    if (round % wholeEvery === 0) minutes = (await samplesSince(0, true, signal)).points;
    if (round % marksEvery === 0) marks = await marksOfDay(signal);
    return ++round;
  }
  keep(place, left, load, draw, { every: pause });
}
