// The list of nodes, the page of one node, and the dialogs that drain, remove and add nodes.
import { alarmList } from "./alarms.js";
import { get, may, post, remove } from "./api.js";
import { capitalised } from "./doctor.js";
import { ask, count, el, facts, fill, many, problem, quorumClass, repeat, span, when, word } from "./dom.js";
import { pageOfNode } from "./links.js";
import { menu } from "./menu.js";
import { table } from "./table.js";

const confirmationEvery = 5000; // ms

const at = (n) => "/v1/nodes/" + encodeURIComponent(n.id);

/** watch calls show with the cluster status now, and again every second until the page is left. */
async function watch(left, show) {
  addEventListener("cluster", ({ detail: status }) => show(status), { signal: left });
  show(await get("/v1/cluster"));
}

export async function nodes(place, id, _, left) {
  if (id) return nodePage(place, id, left);
  const margin = el("span.grow", {});
  const [confirmation, unproven] = [el("p.faint", {}), el("div.faint", {})];
  const list = nodeTable({ noun: "node" });
  place.append(el("div.row", {}, margin, may("ROLE_ADMINISTRATOR", true) && el("button.main", { onclick: add }, "Add a node…")), list, confirmation, unproven);
  await watch(left, (status) => {
    fill(margin, "Quorum: ", el("span", { class: quorumClass(status) }, status.quorum_margin));
    fill(unproven, status.losses.filter((l) => l.node && l.unproven_subnets.length > 0).map((l) => el("p", {}, `If ${l.node} fails: ${l.text}.`)));
    list.show(status);
  });
  await repeat(confirmationEvery, left, async () => fill(confirmation, capitalised((await get("/v1/alarms")).confirmation) + "."));
}

/** stateOfNode returns the condition of a node: its colour, a short word, and the word or the cause. */
export function stateOfNode(n) {
  const [tone, word] = !n.alive ? ["bad", "not responding"] : n.trouble_kind === "TROUBLE_KIND_LAGGING" ? ["bad", "lagging"] : n.trouble ? ["bad", "not serving"]
    : n.witness ? ["good", "witness"] : n.drained ? ["warn", "drained"] : ["good", "serving"];
  return { tone, word, detail: n.alive && n.trouble || word };
}

const stateOf = (n) => el("span", { class: stateOfNode(n).tone }, stateOfNode(n).detail);

const contactOf = (n) => (n.self ? "–" : n.alive && parseFloat(n.last_seen) < 1 ? "now" : parseFloat(n.last_seen) > 0 ? span(n.last_seen) + " ago" : "never");

/** nodeTable creates an empty table of nodes, whose method show fills it from a cluster status. */
export function nodeTable(options) {
  const list = table("Nodes", ["Node", "Status", "Role", "#Log entries behind", "Last contact", "#-Clients answered, 10 min", "-Version", ""], [], "Loading…", options);
  const rows = new Map(); // Unchanged rows keep their elements, so that an update does not interrupt a click.
  let latest;
  list.show = (status) => {
    latest = status;
    const total = status.nodes.reduce((sum, n) => sum + Number(n.answered ?? 0), 0);
    list.update(status.nodes.map((n) => {
      const texts = [word(n.role, "NODE_ROLE_"), n.alive ? count(n.lag) : "–", contactOf(n), total && n.answered != null ? `${Math.round(100 * n.answered / total)} %` : "–", n.version];
      const key = [texts, n.name, stateOf(n).textContent, n.drained, status.nodes.length].join();
      if (rows.get(n.id)?.key !== key) {
        rows.set(n.id, { key, cells: [[el("a", { href: pageOfNode(n) }, n.name), n.self && el("span.faint", {}, " this node")], stateOf(n), ...texts,
          actionsOf(n, status).length > 0 && menu(n.name, () => actionsOf(n, latest))] });
      }
      return rows.get(n.id).cells;
    }));
  };
  return list;
}

/** actionsOf returns the actions on a node that the user's role allows, as pairs of title and function. */
function actionsOf(n, status) {
  const operator = may("ROLE_OPERATOR", true);
  const others = status.nodes.filter((o) => o.id !== n.id);
  const loss = status.losses?.find((l) => l.node === n.name && l.subnets?.length > 0);
  const noticed = loss && el("p.warn", {}, `Without ${n.name}, ${loss.subnets.join(", ")} would get no answer.`);
  const alone = !others.some((o) => o.alive && !o.drained && !o.trouble);
  return [
    operator && !n.drained && ["Drain", () => ask(`Drain ${n.name}?`, [
      el("p", {}, `The other nodes take over the clients of ${n.name}. The node remains a member and keeps its vote. You need not drain a node before you restart it.`),
      alone && el("p.warn", {}, "No other node is serving clients now."), noticed], "Drain", () => post(at(n) + ":drain", {}))],
    operator && n.drained && !n.witness && ["Undrain", () => ask(`Let ${n.name} serve clients again?`, [], "Undrain", () => post(at(n) + ":undrain", {}))],
    operator && n.alive && n.role === "NODE_ROLE_FOLLOWER" && ["Make leader", () => ask(`Make ${n.name} the leader?`,
      el("p", {}, "New leases pause for a moment during the transfer."), "Make leader", () => post("/v1/cluster:transfer", { node: n.id }))],
    may("ROLE_ADMINISTRATOR", true) && others.length > 0 && ["Remove", () => ask(`Remove ${n.name} permanently?`, [
      el("p", {}, `The cluster will have ${many(others.length, "node")}. This cannot be undone: the machine can come back only as a new node, with an empty data folder. ` +
        "For maintenance, drain the node instead."), noticed,
      n.self && el("p.warn", {}, "You are connected to this node, so you will have to open the console of another node.")], "Remove", () => remove(at(n)), true), true],
  ].filter(Boolean);
}

/** add creates a token for a new node, and shows the command that uses it. */
async function add() {
  let made;
  if (!await ask("Add a node", el("p", {}, "Install Port67 on the new machine and write its node file. Then create a token, with which one node can join within one hour."),
    "Create token", async () => { made = await post("/v1/cluster:token", {}); })) return;
  const command = `port67d join --token ${made.token} ${made.join_addresses[0] ?? "ADDRESS"}`;
  const copy = el("button", { onclick: () => navigator.clipboard.writeText(command).then(() => fill(copy, "Copied"), () => getSelection().selectAllChildren(text)) }, "Copy");
  const text = el("pre.command", {}, command);
  document.querySelector("#done")?.remove();
  document.querySelector("main h1")?.after(el("div.done", { id: "done", role: "status" },
    el("p", {}, `Run this command as root on the new machine before ${when(made.expire_time)}, and then start the node. It then appears in the list.`), text,
    el("div.row", {}, copy, el("span.faint", {}, "Keep the token secret: anybody who has it can add a node to the cluster."))));
  copy.focus();
}

/** nodePage shows one node, which is given by its ID or name. */
async function nodePage(place, id, left) {
  const [buttons, alarms, body, local] = [el("div.row", {}), el("div.of-node", {}), el("div", {}), el("div", {})];
  place.append(buttons, alarms, body, local);
  let node;
  let latest;
  const change = (e, ...children) => { // Rebuilding unchanged content would end the user's text selection.
    if (el("div", {}, children).textContent !== e.textContent) fill(e, ...children);
  };
  await watch(left, (status) => {
    const n = node = status.nodes.find((o) => o.id === id || o.name === id);
    latest = status;
    if (!n) {
      change(body, el("p.problem", {}, "This node is not a member of the cluster. ", el("a", { href: "#/nodes" }, "All nodes")));
      for (const e of [buttons, local]) fill(e);
      return;
    }
    change(place.querySelector("h1"), el("a", { href: "#/nodes" }, "Nodes"), " / ", n.name);
    document.title = `${n.name} · Port67`;
    change(buttons, actionsOf(n, status).map(([title, , grave]) => el(grave ? "button.grave" : "button",
      { onclick: () => actionsOf(node, latest).find(([now]) => now === title)?.[1]() }, title + "…")));
    const mono = (text) => text && el("span.mono", {}, text);
    change(body, facts([
      ["Status", [stateOf(n), n.self && el("span.faint", {}, " · you are connected to this node")]], ["Role", word(n.role, "NODE_ROLE_")],
      ["Last contact", !n.self && contactOf(n)], ["Log entries behind", n.alive && count(n.lag)],
      ["Clients answered", n.answered != null && `${count(n.answered)} in the last 10 minutes`], ["Share of the clients", el("span", { title: `${n.buckets} of 256 buckets` }, `${Math.round(n.buckets / 2.56)} %`)],
      ["Addresses", mono(n.addresses.join(", "))], ["Peer address", mono(n.peer_address)], ["Admin address", mono(n.admin_address)],
      ["Version", `${n.version}, feature level ${n.level}`], ["ID", mono(n.id)],
    ]));
  });
  if (node) alarmList(alarms, left, (all) => all.filter((a) => a.node === node?.name));
  if (node?.alive) fill(local, await machine(node.id).catch(problem));
}

const gibibytes = (bytes) => `${(bytes / 2 ** 30).toFixed(1)} GiB`;

/** machine shows the data that only the node itself has: its interfaces, disk and messages, and the other DHCP servers on its links. */
async function machine(node) {
  const [x, { traffic }, { servers }] = await Promise.all([may("ROLE_OPERATOR") && post("/v1/examine", { node }), get("/v1/traffic", { node }),
    get("/v1/foreign-servers", { node })]);
  return [
    x && [el("h2", {}, "Interfaces"), table("Interfaces", ["Interface", "Addresses", "Status"], x.interfaces.map((i) => [
      i.name, el("span.mono", {}, i.prefixes.join(", ")), i.trouble ? el("span.bad", {}, i.trouble) : el("span.good", {}, "served")]), "The node serves no interface."),
    el("h2", {}, "Machine"), facts([["Data folder", x.data_folder], ["Disk", Number(x.total_bytes) > 0 && `${gibibytes(x.free_bytes)} of ${gibibytes(x.total_bytes)} free`],
      ["Disk sync", x.sync_time && `${(1000 * parseFloat(x.sync_time)).toFixed(1)} ms`], ["Certificate expires", when(x.certificate_expire_time)], ["System time", when(x.time, true)]])],
    el("h2", {}, "Messages since the node started"), table("Messages", ["Message", "Outcome", "#Count"],
      traffic.filter((t) => Number(t.messages)).toSorted((a, b) => b.messages - a.messages).map((t) => [t.type, el("code", {}, t.outcome), count(t.messages)]), "No messages yet."),
    el("h2", {}, "Other DHCP servers"), table("Other DHCP servers", ["Server", "Interface", "Hardware address", "#Replies", "#Named by clients", "Last seen"], servers.map((s) => [
      [el("span.mono", {}, s.address), s.known && el("span.faint", {}, " known")], s.interface, el("span.mono", {}, s.hardware_address), count(s.heard), count(s.named), when(s.last_seen)]),
    "None was detected in the last 24 hours."),
  ];
}
