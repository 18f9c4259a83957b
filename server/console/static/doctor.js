// The doctor page: problems that keep the cluster from serving clients, and their remedies.
import { get, may, me } from "./api.js";
import { el, fill, many, problem, word } from "./dom.js";
import { pageOfSubnet } from "./links.js";
import { dense, table } from "./table.js";

const verdicts = ["PROBLEM", "WARNING", "OK"].map((v) => "VERDICT_" + v); // most severe first
const order = (f) => (f.alarm ? -1 : verdicts.indexOf(f.verdict)); // The nodes have ranked the alarms.
const colours = { problem: "bad", warning: "warn", ok: "good" };

export async function doctor(place) {
  const state = el("p", { role: "status" });
  const list = el("div", {});
  place.append(state, list);
  const show = (found, more) => {
    const bad = found.filter((f) => f.verdict !== "VERDICT_OK").length;
    fill(state, bad ? el("span.warn", {}, `${many(bad, "finding")} to look at.`) : el("span.good", {}, "No problems found."), " ", el("span.faint", {}, more));
    fill(list, findingTable(found.toSorted((a, b) => order(a) - order(b))));
  };
  const first = await findings();
  if (!may("ROLE_OPERATOR")) {
    show(first, `To examine the nodes' machines as well, you need the operator role. Your role is ${word(me.role, "ROLE_")}.`);
    return;
  }
  show(first, "Examining the machines of the nodes…");
  try {
    show(await findings({ nodes: true }), "On the machine of a node, dhcpctl doctor also checks the firewall, and which other programs use port 67.");
  } catch (e) {
    state.append(problem(e));
  }
}

const findings = async (request = {}) => (await get("/v1/findings", request)).findings;

/** concerning returns the findings that affect clients in the given subnets: findings about these subnets, and cluster-wide problems. */
export const concerning = async (subnets) => (await findings({ only_alarms: true, alarm_subnets: subnets })).filter((f) => f.verdict !== "VERDICT_OK" &&
  (f.subnets.length ? f.subnets.some((s) => subnets.includes(s)) : f.verdict === "VERDICT_PROBLEM"));

/** capitalised begins a remedy with a capital letter, unless it begins with a command. */
export const capitalised = (remedy) => remedy.replace(/^(?!dhcpctl|port67d|systemctl|nft|ip |sysctl)[a-z]/, (c) => c.toUpperCase());

/** findingTable lists findings with their remedies. */
const findingTable = (list, none) => dense(table("Findings", ["Verdict", "Check", "Finding", "Remedy"], list.map((f) => {
  const verdict = f.alarm?.mute ? "muted" : f.alarm?.severity === "ALARM_SEVERITY_NOTICE" ? "notice" : word(f.verdict, "VERDICT_");
  return [el("span", { class: colours[verdict] ?? "faint" }, verdict), el("span.tight", {}, f.check),
    [f.text, f.subnets.map((s) => [" ", el("a.mono", { href: pageOfSubnet(s) }, s)])],
    f.remedy && [el("span.lines", {}, capitalised(f.remedy)), f.suggested_prefix && may("ROLE_EDITOR", true) && [" ", el("a", { href: newSubnet(f) }, `Add subnet ${f.suggested_prefix}…`)]]];
}), none));

/** newSubnet returns the address of the form for the subnet that a finding suggests. DHCPv6 has no option for routers, and a relay agent may name a link by its network address. */
export function newSubnet({ suggested_prefix: prefix, link_address: address }) {
  const router = !address.includes(":") && !prefix.startsWith(address + "/");
  return `#/subnets?new=${prefix}` + (router ? `&router=${address}` : "");
}
