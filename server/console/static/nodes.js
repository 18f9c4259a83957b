// The list of nodes, the page of one node, and the dialogs that drain, remove and add nodes.
import { alarmList } from "./alarms.js";
import { consult, get, may } from "./api.js";
import { ask } from "./dialog.js";
import { capitalised } from "./doctor.js";
import { count, el, facts, fill, many, quorumClass, span, word } from "./dom.js";
import { pageOfNode } from "./links.js";
import { menu } from "./menu.js";
import { keep } from "./refresh.js";
import { secret } from "./results.js";
import { table } from "./table.js";
import { when } from "./times.js";
import { view } from "./view.js";

/** @typedef {import("./api.js").Message} Message */
/** @typedef {Message & {nodes: Message[], losses: Message[]}} Status */

/** @param {Message} n */
const at = (n) => "/v1/nodes/" + encodeURIComponent(n.id);

/**
 * keepStatus calls show with the status of the cluster every second, until left is aborted.
 * @type {(place: Element, left: AbortSignal, show: (status: Status) => void) => unknown}
 */
export const keepStatus = (place, left, show) =>
  keep(place, left, (signal) => get("/v1/cluster", {}, signal), show, { every: 1000 });

/** @type {import("./links.js").Page} */
export function nodes(place, id, _, left) {
  if (id) return nodePage(place, id, left);
  const margin = el("span.grow", {});
  const confirmation = el("p.faint", {});
  const unproven = el("div.faint", {});
  const list = nodeTable({ noun: "node" });
  const button = may("ROLE_ADMINISTRATOR", true) && el("button.main", { onclick: add }, "Add a node…");
  const body = el("div", {}, el("div.row", {}, margin, button), list, confirmation, unproven);
  place.append(body);
  keepStatus(body, left, (status) => {
    const losses = status.losses.filter((l) => l.node && l.unproven_subnets.length > 0);
    fill(margin, "Quorum: ", el("span", { class: quorumClass(status) }, status.quorum_margin));
    fill(unproven,
      losses.map((l) => el("p", {}, `If ${l.node} fails: ${l.text}.`)));
    list.show(status);
  });
  view(confirmation, left,
    (signal) => get("/v1/alarms", {}, signal),
    (a) => capitalised(a.confirmation) + ".");
}

/**
 * stateOfNode returns the condition of a node: its colour, a short word, and the word or the cause.
 * @type {(n: Message) => {tone: string, word: string, detail: string}}
 */
export function stateOfNode(n) {
  const [tone, word] = !n.alive
    ? ["bad", "not responding"]
    : n.trouble_kind === "TROUBLE_KIND_LAGGING"
      ? ["bad", "lagging"]
      : n.trouble
        ? ["bad", "not serving"]
        : n.witness
          ? ["good", "witness"]
          : n.drained
            ? ["warn", "drained"]
            : ["good", "serving"];
  return { tone, word, detail: (n.alive && n.trouble) || word };
}

/** @type {(n: Message) => HTMLElement} */
const stateOf = (n) => el("span", { class: stateOfNode(n).tone }, stateOfNode(n).detail);

/** @type {(n: Message) => string} */
const contactOf = (n) =>
  n.self
    ? "–"
    : n.alive && parseFloat(n.last_seen) < 1
      ? "now"
      : parseFloat(n.last_seen) > 0
        ? span(n.last_seen) + " ago"
        : "never";

/**
 * nodeTable creates an empty table of nodes, whose method show fills it from a cluster status.
 * @param {import("./table.js").Options} [options]
 */
export function nodeTable(options) {
  const list = table("Nodes",
    [
      "Node",
      "Status",
      "Role",
      "#Log entries behind",
      "Last contact",
      "#-Clients answered, 10 min",
      "-Version",
      "",
    ],
    [],
    "No node is known yet.",
    options);
  const rows = new Map(); // Unchanged rows keep their elements, so that an update does not interrupt a click.
  /** @type {Status} */
  let latest;
  const show = (/** @type {Status} */ status) => {
    latest = status;
    const total = status.nodes.reduce((sum, n) => sum + Number(n.answered ?? 0), 0);
    list.update(
      status.nodes.map((n) => {
        const texts = [
          word(n.role, "NODE_ROLE_"),
          n.alive ? count(n.lag) : "–",
          contactOf(n),
          total && n.answered != null ? `${Math.round((100 * n.answered) / total)} %` : "–",
          n.version,
        ];
        const key = [texts, n.name, stateOf(n).textContent, n.drained, status.nodes.length].join();
        if (rows.get(n.id)?.key !== key) {
          rows.set(n.id, {
            key,
            cells: [
              [el("a", { href: pageOfNode(n) }, n.name), n.self && el("span.faint", {}, " this node")],
              stateOf(n),
              ...texts,
              actionsOf(n, status).length > 0 && menu(n.name, () => actionsOf(n, latest)),
            ],
          });
        }
        return rows.get(n.id).cells;
      }),
    );
  };
  return Object.assign(list, { show });
}

/**
 * actionsOf returns the actions on a node that the user's role allows, as pairs of title and function.
 * @type {(n: Message, status: Status) => import("./menu.js").Item[]}
 */
function actionsOf(n, status) {
  const operator = may("ROLE_OPERATOR", true);
  const others = status.nodes.filter((o) => o.id !== n.id);
  const loss = status.losses?.find((l) => l.node === n.name && l.subnets?.length > 0);
  const noticed =
    loss && el("p.warn", {}, `Without ${n.name}, ${loss.subnets.join(", ")} would get no answer.`);
  const alone = !others.some((o) => o.alive && !o.drained && !o.trouble);
  /** @type {import("./menu.js").Item[]} */
  const items = [];
  /** @type {(title: string, question: string, content: unknown, act: import("./dialog.js").Act) => void} */
  const offer = (title, question, content, act) => {
    const grave = title === "Remove";
    items.push([title, () => ask(question, content, title, act, grave), grave]);
  };
  if (operator && !n.drained) {
    offer("Drain",
      `Drain ${n.name}?`,
      [
        el("p", {},
          `The other nodes take over the clients of ${n.name}. The node remains a member and keeps ` +
            "its vote. You need not drain a node before you restart it."),
        alone && el("p.warn", {}, "No other node is serving clients now."),
        noticed,
      ],
      (_, send) => send.post(at(n) + ":drain").then(() => `${n.name} hands its clients to the other nodes.`));
  }
  if (operator && n.drained && !n.witness) {
    offer("Undrain", `Let ${n.name} serve clients again?`, [], (_, send) =>
      send.post(at(n) + ":undrain").then(() => `${n.name} may serve clients again.`));
  }
  if (operator && n.alive && n.role === "NODE_ROLE_FOLLOWER") {
    offer("Make leader",
      `Make ${n.name} the leader?`,
      el("p", {}, "New leases pause for a moment during the transfer."),
      (_, send) =>
        send.post("/v1/cluster:transfer", { node: n.id }).then(() => `${n.name} was made the leader.`));
  }
  if (may("ROLE_ADMINISTRATOR", true) && others.length > 0) {
    offer("Remove",
      `Remove ${n.name} permanently?`,
      [
        el("p", {},
          `The cluster will have ${many(others.length, "node")}. This cannot be undone: the machine ` +
            "can come back only as a new node, with an empty data folder. For maintenance, drain the " +
            "node instead."),
        noticed,
        n.self &&
          el("p.warn", {},
            "You are connected to this node, so you will have to open the console of another node."),
      ],
      (_, send) => send.remove(at(n)).then(() => `${n.name} was removed.`));
  }
  return items;
}

/** add creates a token for a new node, and shows the command that uses it. */
function add() {
  const content = el("p", {},
    "Install Port67 on the new machine and write its node file. Then create a " +
      "token, with which one node can join within one hour.");
  return ask("Add a node", content, "Create token", async (_, send) => {
    const made = await send.post("/v1/cluster:token");
    const command = `port67d join --token ${made.token} ${made.join_addresses[0] ?? "ADDRESS"}`;
    return {
      words: [
        el("p", {},
          `Run this command as root on the new machine before ${when(made.expire_time)}, and then ` +
            "start the node. It then appears in the list."),
        secret(command, "Keep the token secret: anybody who has it can add a node to the cluster."),
      ],
    };
  });
}

/**
 * nodePage shows one node, which is given by its ID or name.
 * @type {(place: HTMLElement, id: string, left: AbortSignal) => void}
 */
function nodePage(place, id, left) {
  const [buttons, alarms, body, local] = [
    el("div.row", {}),
    el("div.of-node", {}),
    el("div", {}),
    el("div", {}),
  ];
  place.append(buttons, alarms, body, local);
  /** @type {Message | undefined} */
  let node;
  /** @type {Status} */
  let latest;
  /** @type {AbortController | undefined} */
  let examining;
  /** @type {(e: Element, ...children: unknown[]) => void} */
  const change = (e, ...children) => {
    // Rebuilding unchanged content would end the user's text selection.
    if (el("div", {}, children).textContent !== e.textContent) fill(e, ...children);
  };
  keepStatus(body, left, (status) => {
    const n = status.nodes.find((o) => o.id === id || o.name === id);
    node = n;
    latest = status;
    if (!n?.alive) {
      examining?.abort();
      examining = undefined;
      fill(local);
    } else if (!examining) {
      examining = new AbortController();
      view(local, AbortSignal.any([left, examining.signal]), (signal) => examine(n.id, signal), machine, {
        every: 30_000,
      });
    }
    if (!n) {
      change(body,
        el("p.problem", {},
          "This node is not a member of the cluster. ",
          el("a", { href: "#/nodes" }, "All nodes")));
      fill(buttons);
      return;
    }
    change(place.children[0], el("a", { href: "#/nodes" }, "Nodes"), " / ", n.name);
    document.title = `${n.name} · Port67`;
    change(buttons,
      actionsOf(n, status).map(([title, , grave]) =>
        el(
          grave ? "button.grave" : "button",
          { onclick: () => actionsOf(node ?? n, latest).find(([now]) => now === title)?.[1]() },
          title + "…")));
    const mono = (/** @type {string} */ text) => text && el("span.mono", {}, text);
    change(body,
      facts([
        ["Status", [stateOf(n), n.self && el("span.faint", {}, " · you are connected to this node")]],
        ["Role", word(n.role, "NODE_ROLE_")],
        ["Last contact", !n.self && contactOf(n)],
        ["Log entries behind", n.alive && count(n.lag)],
        ["Clients answered", n.answered != null && `${count(n.answered)} in the last 10 minutes`],
        [
          "Share of the clients",
          el("span", { title: `${n.buckets} of 256 buckets` }, `${Math.round(n.buckets / 2.56)} %`),
        ],
        ["Addresses", mono(n.addresses.join(", "))],
        ["Peer address", mono(n.peer_address)],
        ["Admin address", mono(n.admin_address)],
        ["Version", `${n.version}, feature level ${n.level}`],
        ["ID", mono(n.id)],
      ]),
    );
  });
  alarmList(alarms, left, (all) => all.filter((a) => a.node === (node?.name ?? id)), true);
}

/** @type {(bytes: number) => string} */
const gibibytes = (bytes) => `${(bytes / 2 ** 30).toFixed(1)} GiB`;

/**
 * examine loads the data that only the node itself has.
 * @type {(node: string, signal: AbortSignal) => Promise<[any, {traffic: Message[]}, {servers: Message[]}]>}
 */
const examine = (node, signal) =>
  Promise.all([
    may("ROLE_OPERATOR") && consult("/v1/examine", { node }, signal),
    get("/v1/traffic", { node }, signal),
    get("/v1/foreign-servers", { node }, signal),
  ]);

/**
 * machine shows the interfaces, disk and messages of a node, and the other DHCP servers on its links.
 * @param {Awaited<ReturnType<typeof examine>>} data
 */
function machine([x, { traffic }, { servers }]) {
  return [
    x && [
      el("h2", {}, "Interfaces"),
      table("Interfaces",
        ["Interface", "Addresses", "Status"],
        x.interfaces.map((/** @type {Message} */ i) => [
          i.name,
          el("span.mono", {}, i.prefixes.join(", ")),
          i.trouble ? el("span.bad", {}, i.trouble) : el("span.good", {}, "served"),
        ]),
        "The node serves no interface."),
      el("h2", {}, "Machine"),
      facts([
        ["Data folder", x.data_folder],
        [
          "Disk",
          Number(x.total_bytes) > 0 && `${gibibytes(x.free_bytes)} of ${gibibytes(x.total_bytes)} free`,
        ],
        ["Disk sync", x.sync_time && `${(1000 * parseFloat(x.sync_time)).toFixed(1)} ms`],
        ["Certificate expires", when(x.certificate_expire_time)],
        ["System time", when(x.time, true)],
      ]),
    ],
    el("h2", {}, "Messages since the node started"),
    table("Messages",
      ["Message", "Outcome", "#Count"],
      traffic
        .filter((t) => Number(t.messages))
        .toSorted((a, b) => b.messages - a.messages)
        .map((t) => [t.type, el("code", {}, t.outcome), count(t.messages)]),
      "No messages yet."),
    el("h2", {}, "Other DHCP servers"),
    table("Other DHCP servers",
      ["Server", "Interface", "Hardware address", "#Replies", "#Named by clients", "Last seen"],
      servers.map((s) => [
        [el("span.mono", {}, s.address), s.known && el("span.faint", {}, " known")],
        s.interface,
        el("span.mono", {}, s.hardware_address),
        count(s.heard),
        count(s.named),
        when(s.last_seen),
      ]),
      "None was detected in the last 24 hours."),
  ];
}
