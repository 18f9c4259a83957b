// The doctor page: problems that keep the cluster from serving clients, and their remedies.
import { get, may, me } from "./api.js";
import { el, fill, many, word } from "./dom.js";
import { pageOfSubnet } from "./links.js";
import { keep } from "./refresh.js";
import { dense, table } from "./table.js";

/** @typedef {import("./api.js").Message} Finding */

const verdicts = ["PROBLEM", "WARNING", "OK"].map((v) => "VERDICT_" + v); // most severe first
/** @type {(f: Finding) => number} */
const order = (f) => (f.alarm ? -1 : verdicts.indexOf(f.verdict)); // The nodes have ranked the alarms.
/** @type {Record<string, string>} */
const colours = { problem: "bad", warning: "warn", ok: "good" };

/** @type {import("./links.js").Page} */
export function doctor(place, _, __, left) {
  const state = el("p", { role: "status" });
  const list = el("div", {});
  const body = el("div", {}, state, list);
  place.append(body);
  /** @type {(found: Finding[], more: string) => void} */
  const show = (found, more) => {
    const bad = found.filter((f) => f.verdict !== "VERDICT_OK").length;
    const verdict = bad
      ? el("span.warn", {}, `${many(bad, "finding")} to look at.`)
      : el("span.good", {}, "No problems found.");
    const next = el("p", {}, verdict, " ", el("span.faint", {}, more));
    if (next.textContent !== state.textContent) fill(state, [...next.childNodes]);
    fill(list, findingTable(found.toSorted((a, b) => order(a) - order(b))));
  };
  const operator = may("ROLE_OPERATOR");
  const note = operator
    ? "Examining the machines of the nodes…"
    : `To examine the nodes' machines as well, you need the operator role. Your role is ` +
      `${word(me.role, "ROLE_")}.`;
  const examined = new AbortController(); // The quick findings fill the page until the machines are examined.
  keep(body,
    AbortSignal.any([left, examined.signal]),
    (signal) => findings({}, signal),
    (found) => show(found, note));
  if (!operator) return;
  keep(body, left,
    (signal) => findings({ nodes: true }, signal),
    (found) => {
      examined.abort();
      show(found,
        "On the machine of a node, dhcpctl doctor also checks the firewall, and which other programs " +
          "use port 67.");
    },
    { every: 30_000, patience: 15_000 });
}

/** @type {(request: object, signal: AbortSignal) => Promise<Finding[]>} */
const findings = async (request, signal) => (await get("/v1/findings", request, signal)).findings;

/**
 * concerning returns the findings that affect clients in the given subnets: findings about these subnets, and
 * cluster-wide problems.
 * @type {(subnets: string[], signal: AbortSignal) => Promise<Finding[]>}
 */
export async function concerning(subnets, signal) {
  const affects = (/** @type {Finding} */ f) =>
    f.subnets.length ? subnets.some((s) => f.subnets.includes(s)) : f.verdict === "VERDICT_PROBLEM";
  const found = await findings({ only_alarms: true, alarm_subnets: subnets }, signal);
  return found.filter((f) => f.verdict !== "VERDICT_OK" && affects(f));
}

/**
 * capitalised begins a remedy with a capital letter, unless it begins with a command.
 * @type {(remedy: string) => string}
 */
export const capitalised = (remedy) =>
  remedy.replace(/^(?!dhcpctl|port67d|systemctl|nft|ip |sysctl)[a-z]/, (c) => c.toUpperCase());

/**
 * findingTable lists findings with their remedies.
 * @type {(list: Finding[]) => HTMLElement}
 */
const findingTable = (list) =>
  dense(
    table("Findings",
      ["Verdict", "Check", "Finding", "Remedy"],
      list.map((f) => {
        const verdict = f.alarm?.mute
          ? "muted"
          : f.alarm?.severity === "ALARM_SEVERITY_NOTICE"
            ? "notice"
            : word(f.verdict, "VERDICT_");
        return [
          el("span", { class: colours[verdict] ?? "faint" }, verdict),
          el("span.tight", {}, f.check),
          [
            f.text,
            f.subnets.map((/** @type {string} */ s) => [" ", el("a.mono", { href: pageOfSubnet(s) }, s)]),
          ],
          f.remedy && [
            el("span.lines", {}, capitalised(f.remedy)),
            f.suggested_prefix &&
              may("ROLE_EDITOR", true) && [
                " ",
                el("a", { href: newSubnet(f) }, `Add subnet ${f.suggested_prefix}…`),
              ],
          ],
        ];
      }),
    ));

/**
 * newSubnet returns the address of the form for the subnet that a finding suggests. DHCPv6 has no option for
 * routers, and a relay agent may name a link by its network address.
 * @type {(finding: Finding) => string}
 */
export function newSubnet({ suggested_prefix: prefix, link_address: address }) {
  const router = !address.includes(":") && !prefix.startsWith(address + "/");
  return `#/subnets?new=${prefix}` + (router ? `&router=${address}` : "");
}
