// The picture of the cluster: the nodes in their rooms, the lines between them, and the relay agents that
// reach them.
import { count, svg } from "./dom.js";
import { pageOfNode, pageOfSubnet } from "./links.js";
import { stateOfNode } from "./nodes.js";

/**
 * @typedef {{id: string, name: string, room: string, role: string, alive: boolean, witness: boolean,
 *   apart: string[]}} Member
 * @typedef {{addresses: string[], subnets: string[], heard_by: string[], unproven: string[],
 *   problem: string}} Relay
 * @typedef {{nodes: Member[], unserved_clients: {link_address: string, outcome: string}[]}} Status
 * @typedef {{title: string, note: string, tone: string, href: string, tip: string}} Box
 * @typedef {Box & {heard: string[], unproven: string[], direct?: boolean}} Source
 * @typedef {Member & {x: number}} Placed
 */

// Sizes in pixels. A picture that needs more than the available width scrolls.
const slotMin = 104,
  slotMax = 210,
  sourceMin = 80,
  gap = 6;
const nodeHeight = 52,
  sourceHeight = 42,
  roomLabel = 24,
  arcStep = 16,
  drop = 46;
const letter = 6.6; // the mean width of a letter

/**
 * @param {string} text
 * @param {number} width
 */
const fitted = (text, width) =>
  text.length * letter > width ? text.slice(0, Math.max(1, width / letter - 1)) + "…" : text;

/**
 * box draws a linked box with two lines of text, centred on x.
 * @param {Box} b
 * @param {string} kind
 * @param {{x: number, y: number, width: number, height: number}} at
 */
function box(b, kind, { x, y, width, height }) {
  const middle = y + height / 2;
  return svg("a",
    { href: b.href, class: `${kind} is-${b.tone}` },
    svg("title", {}, b.tip),
    svg("rect", { x: x - width / 2, y, width, height, rx: 7 }),
    svg("text", { x, y: middle - 3, class: "name" }, fitted(b.title, width - 10)),
    svg("text", { x, y: middle + 13, class: "note" }, fitted(b.note, width - 2)));
}

/**
 * @param {Member} n
 * @returns {Box}
 */
function boxOfNode(n) {
  const { tone, word, detail } = stateOfNode(n);
  const role = !n.alive
    ? ""
    : ({ NODE_ROLE_LEADER: "leader", NODE_ROLE_LEARNER: "learner" }[n.role] ?? "follower");
  const note = tone === "good" && !n.witness ? role : word;
  return {
    title: (role === "leader" ? "★ " : n.alive ? "" : "✕ ") + n.name,
    note,
    tone: role === "leader" && tone === "good" ? "leader" : tone,
    href: pageOfNode(n),
    tip: `Node ${n.name}${n.room && " in room " + n.room}: ${[role, detail].filter(Boolean).join(", ")}`,
  };
}

/**
 * line draws the line between two nodes, as an arc over the nodes between them.
 * @param {Placed} a
 * @param {Placed} b
 * @param {{skipped: number, top: number, half: number}} at
 */
function line(a, b, { skipped, top, half }) {
  const cut = a.apart.includes(b.id) || b.apart.includes(a.id);
  const [tone, words] =
    !a.alive || !b.alive ? ["unknown", "unknown"] : cut ? ["bad", "cut"] : ["good", "working"];
  const [x, y] = [(a.x + b.x) / 2, skipped ? top - roomLabel - skipped * arcStep : top + nodeHeight / 2];
  const [from, to] = [a.x + half - 10, b.x - half + 10];
  const d = skipped
    ? `M${from},${top} V${y + 10} q0,-10 10,-10 H${to - 10} q10,0 10,10 V${top}`
    : `M${a.x + half},${y} H${b.x - half}`;
  const tip = `The line between ${a.name} and ${b.name} is ${words}`;
  return svg("g",
    { class: `line is-${tone}`, ...(tone === "bad" && { role: "img", "aria-label": tip }) },
    svg("title", {}, tip),
    svg("path", { d }),
    ...(tone === "bad" ? [svg("circle", { cx: x, cy: y, r: 8 }), svg("text", { x, y: y + 4 }, "✕")] : []));
}

/**
 * sourcesOf returns boxes for the relay agents and direct links, those with a problem first. If they do not
 * fit into width, those that reach the same nodes share a box.
 * @param {Status} status
 * @param {Relay[]} relays
 * @param {Map<string, string>} names of subnets, by prefix
 * @param {number} width
 * @returns {Source[]}
 */
function sourcesOf(status, relays, names, width) {
  const strays = new Set(
    status.unserved_clients
      .filter((u) => u.outcome === "unknown_link" && u.link_address)
      .map((u) => u.link_address));
  const all = [...strays].map(
    (address) =>
      /** @type {Source} */ ({
        title: address,
        note: "no subnet",
        tone: "warn",
        href: "#/doctor",
        tip: `Relay agent ${address}: no subnet contains its address`,
        heard: [],
        unproven: [],
      }),
  );
  for (const r of relays) {
    const subnets = r.subnets.map((s) => names.get(s) || s).join(", ");
    const [title, way] = r.addresses.length
      ? [r.addresses.join(", "), "Relay agent " + r.addresses.join(", ")]
      : ["direct link", "Direct link"];
    const reached = status.nodes.some((n) => n.alive && [...r.heard_by, ...r.unproven].includes(n.name));
    all.push({
      title: (r.problem && "⚠ ") + title,
      note: subnets,
      tone: !r.problem ? "plain" : reached ? "warn" : "bad",
      heard: r.heard_by,
      unproven: r.unproven,
      direct: !r.addresses.length,
      href: r.problem ? "#/doctor" : pageOfSubnet(r.subnets[0] ?? ""),
      tip: `${way} for ${subnets}: ${r.problem || "reaches " + r.heard_by.join(", ")}`,
    });
  }
  const rank = (/** @type {Source} */ s) => ["bad", "warn", "plain"].indexOf(s.tone);
  all.sort((a, b) => rank(a) - rank(b));
  if (all.every((s) => Math.max(sourceMin, s.title.length * letter + 16) * all.length <= width)) return all;
  const limit = Math.floor(width / slotMin);
  const groups = [...Map.groupBy(all, (s) => [s.tone, s.heard, s.unproven].join(" ")).values()];
  const shown =
    groups.length > limit
      ? [
          ...groups.slice(0, limit - 1),
          groups
            .slice(limit - 1)
            .flat()
            .map((s) => ({ ...s, heard: [], unproven: [] })),
        ]
      : groups;
  return shown.map((g) =>
    g.length === 1
      ? g[0]
      : {
          ...g[0],
          title: `${count(g.length)} ${g.some((s) => s.direct) ? "links" : "relay agents"}`,
          note: g[0].tone === "plain" ? g.map((s) => s.note).join(", ") : "see Doctor",
          href: g[0].tone === "plain" ? "#/subnets" : "#/doctor",
          tip:
            g
              .slice(0, 5)
              .map((s) => s.tip)
              .join("\n") + (g.length > 5 ? `\nand ${count(g.length - 5)} more` : ""),
        },
  );
}

/**
 * topology draws the cluster for the given width in pixels.
 * @param {Status} status
 * @param {Relay[]} relays
 * @param {Map<string, string>} names of subnets, by prefix
 * @param {number} available
 */
export function topology(status, relays, names, available) {
  const n = Math.max(1, status.nodes.length);
  const slot = Math.min(slotMax, Math.max(slotMin, available / n));
  const width = Math.max(available, n * slot);
  const half = Math.min(66, slot / 2 - 9);
  const top = roomLabel + Math.max(0, n - 2) * arcStep + 10;
  const bottom = top + nodeHeight;
  const nodes = status.nodes
    .toSorted((a, b) => a.room.localeCompare(b.room))
    .map((m, i) => ({ ...m, x: width / 2 + (i - (n - 1) / 2) * slot }));

  const rooms = [
    ...Map.groupBy(
      nodes.filter((m) => m.room),
      (m) => m.room),
  ].map(([room, inside]) => {
    const [x, w] = [inside[0].x - slot / 2 + 3, inside.length * slot - 6];
    return svg("g",
      { class: inside.some((m) => m.alive) ? "room" : "room is-bad" },
      svg("rect", { x, y: top - roomLabel, width: w, height: nodeHeight + roomLabel + 10, rx: 9 }),
      svg("text", { x: x + w / 2, y: top - 8 }, fitted(room, 2 * half - 24)),
      svg("title", {}, "Room " + room));
  });
  const lines = nodes.flatMap((a, i) =>
    nodes.slice(i + 1).map((b, skipped) => line(a, b, { skipped, top, half })));

  const sources = sourcesOf(status, relays, names, width);
  const step = Math.min(slotMax * 0.75, width / Math.max(1, sources.length));
  const y = bottom + drop;
  const feeds = sources.map((s, i) => {
    const x = width / 2 + (i - (sources.length - 1) / 2) * step;
    return svg("g", { class: "feed" },
      ...nodes
        .filter((m) => [...s.heard, ...s.unproven].includes(m.name))
        .map((m) =>
          svg("path", {
            class: m.alive && s.heard.includes(m.name) ? "" : "is-unknown",
            d: `M${x},${y} C${x},${y - drop / 2} ${m.x},${bottom + drop / 2} ${m.x},${bottom}`,
          }),
        ),
      box(s, "source", { x, y, width: step - gap, height: sourceHeight }));
  });

  const height = sources.length ? y + sourceHeight + 4 : bottom + 14;
  return svg("svg",
    { class: "topology", width, height, role: "group", "aria-label": "Nodes, lines and relay agents" },
    ...rooms,
    ...lines,
    ...nodes.map((m) => box(boxOfNode(m), "node", { x: m.x, y: top, width: 2 * half, height: nodeHeight })),
    ...feeds);
}
