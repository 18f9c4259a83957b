// Forms that add and change subnets and pools by editing the text of the configuration.
import { get, post } from "./api.js";
import { ask, el, field, lines, listed } from "./dom.js";
import { differences, fileName } from "./configuration.js";

/** addSubnet shows the dialog for a new subnet, and calls again with the form's data after the subnet is added. */
export const addSubnet = (place, again) => propose(place, "New subnet", "/v1/subnets:draft", (values) => [
  field("prefix", { required: true, placeholder: "10.67.0.0/24", value: values.prefix }, "Prefix"),
  field("pools", { placeholder: "10.67.0.100-10.67.0.199", value: values.pools }, "Pools: ranges, separated by commas"),
  ...settings(values), ...about(values),
], (values) => ({ ...settingsBody(values), pools: ranges(values.pools) }), again);

/**
 * changeSubnet shows the dialog for the subnet's own settings. s is the subnet from the API. Unchanged fields keep their text in the configuration.
 */
export function changeSubnet(place, s, again) {
  const own = (list) => list.filter((v) => v.source === `subnet ${s.prefix}`);
  const option = (...names) => own(s.settings.options).find((o) => names.includes(o.name))?.value ?? "";
  const before = { name: s.name, note: s.note, relays: s.relays.join(", "), routers: option("routers"), dns_servers: option("domain-name-servers", "dns-servers"),
    lease_time: own(s.settings.values).find((v) => v.key === "lease.default")?.value ?? "" };
  return propose(place, `Change the subnet ${s.prefix}`, "/v1/subnets:draft", (values) => [...about(values), ...settings(values)],
    (values) => ({ ...settingsBody(values), prefix: s.prefix, update_mask: changed(before, values) }), again, before);
}

const settings = (values) => [
  field("routers", { placeholder: "10.67.0.1", value: values.routers }, "Routers"),
  field("dns_servers", { placeholder: "10.67.0.53", value: values.dns_servers }, "DNS servers"),
  field("relays", { placeholder: "all", value: values.relays }, "Only these relay agents"),
  field("lease_time", { placeholder: "8h", value: values.lease_time }, "Lease time"),
];

const settingsBody = (values) => ({ ...values, routers: listed(values.routers), dns_servers: listed(values.dns_servers), relays: listed(values.relays) });

/** changed returns the field mask of the changed fields. In JSON, a field mask uses dnsServers for dns_servers. */
const changed = (before, values) => Object.keys(before).filter((name) => values[name].trim() !== before[name])
  .map((name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase())).join();

/** changePool shows the dialog that changes a pool, or that adds a pool if pool is null. */
export function changePool(place, prefix, pool, again) {
  const before = { range: pool?.range ?? "", name: pool?.name ?? "", note: pool?.note ?? "" };
  return propose(place, pool ? `Change the pool ${pool.range}` : `New pool in ${prefix}`, "/v1/subnets:draftPool",
    (values) => [field("range", { required: true, placeholder: "10.67.0.100-10.67.0.199", value: values.range }, "Range"), ...about(values)],
    (values) => ({ ...values, prefix, ...(pool && { pool: pool.range, update_mask: changed(before, values) }) }), again, before);
}

const about = (values) => [field("name", { placeholder: "Office, second floor", value: values.name }, "Display name"), lines("note", values.note, "Note")];

const ranges = (text) => text.split(",").map((r) => r.trim()).filter(Boolean);

/**
 * propose shows a form until the change is applied or cancelled. The node writes the change into the text of the active configuration, and reports
 * invalid fields. Then the difference is shown. Cancelling this preview returns to the form.
 */
async function propose(place, title, path, fieldsOf, bodyOf, again, values = {}) {
  let draft;
  let preview;
  const write = async (input) => {
    values = input;
    draft = await post(path, bodyOf(input));
    const [diff, { revision: now }] = await Promise.all([
      post("/v1/config:diff", { source: draft.source, name: fileName, expected_revision: draft.revision }), get("/v1/config").catch(() => ({}))]);
    preview = [linesOf(now?.source ?? "", draft.source), differences(diff), field("comment", { maxlength: 200 }, "Comment")];
  };
  while (place.isConnected && await ask(title, el("div.list", {}, fieldsOf(values)), "Preview", write)) {
    const done = await ask("Apply this change to all nodes?", el("div.preview", {}, preview), "Apply",
      (more) => post("/v1/config:apply", { source: draft.source, name: fileName, expected_revision: draft.revision, ...more }));
    if (done) {
      again(values);
      return;
    }
  }
}

/**
 * linesOf shows the lines that differ between two texts, with one line of context above. It ignores the revision comment in the first line of before.
 */
function linesOf(before, after) {
  const [old, now] = [before.replace(/^# Revision .*\n/, ""), after].map((text) => text.split("\n"));
  let first = 0;
  while (first < old.length && first < now.length && old[first] === now[first]) first++;
  let last = 0;
  while (last < old.length - first && last < now.length - first && old.at(-1 - last) === now.at(-1 - last)) last++;
  const lines = (mark, kind, list) => list.map((l) => el(kind, {}, `${mark} ${l}\n`));
  return el("pre.changed", { tabindex: 0, "aria-label": "Changed lines of the configuration" }, first > 0 && `  ${now[first - 1]}\n`,
    lines("-", "del", old.slice(first, old.length - last)), lines("+", "ins", now.slice(first, now.length - last)));
}
