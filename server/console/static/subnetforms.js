// Forms that add, change and delete subnets and pools by editing the text of the configuration.
import { get, post } from "./api.js";
import { ask, el, field, lines, listed, many, problem, revocable } from "./dom.js";
import { fileName } from "./configuration.js";
import { changedFields, refuseConflicts } from "./editing.js";
import { showSettings } from "./inherited.js";
import { optionFields, optionsOf, optionValues } from "./options.js";
import { preview } from "./preview.js";
import { deleteRecords, recordsIn } from "./subnetrecords.js";

const ownFields = ["routers", "domain-name-servers", "dns-servers"]; // options that the form for a subnet always shows

/** addSubnet shows the dialog for a new subnet, and calls again with the form's data after the subnet is added. given holds initial values. With given.asked, clients wait for the subnet, so it needs a pool. */
export const addSubnet = (place, again, given = {}) => propose(place, "New subnet", "/v1/subnets:draft", (values) => {
  const prefix = field("prefix", { required: true, example: "10.67.0.0/24", value: values.prefix }, "Prefix");
  const known = () => optionsOf(prefix.control.value.includes(":") ? "::/0" : "0.0.0.0/0");
  const inheriting = settings(values);
  const inherit = () => known().then(({ inherited }) => showSettings(inheriting, inherited), () => {}); // Preview reports errors.
  prefix.addEventListener("change", inherit);
  inherit();
  return [prefix, field("pools", { example: "10.67.0.100-10.67.0.199", value: values.pools ?? (values.asked && poolFor(values.prefix, values.routers)), required: Boolean(values.asked), autofocus: Boolean(values.prefix) }, "Pools: ranges, separated by commas"),
    exclusions(values), ...inheriting, ...about(values), optionFields(values, known, ownFields)];
}, (values) => ({ ...settingsBody(values), single_lease_time: true, pools: ranges(values.pools), options: changedOptions({}, values) }), again, given);

/** poolFor proposes the half of an IPv4 prefix that does not contain the router, without the first and the last address of the prefix. */
function poolFor(prefix, router) {
  const number = (address) => address?.split(".").reduce((n, octet) => n * 256 + Number(octet), 0);
  const words = (n) => [24, 16, 8, 0].map((shift) => (n >>> shift) & 255).join(".");
  const [address, length] = prefix.split("/");
  if (address.includes(":") || !(length <= 29)) return "";
  const [first, half] = [number(address), 2 ** (31 - length)];
  return (number(router) >= first + half ? [first + 1, first + half - 1] : [first + half, first + 2 * half - 2]).map(words).join("-");
}

/** changeGlobalOptions shows the dialog for the options that all subnets of an IP version inherit. */
export const changeGlobalOptions = (place, ipv6, again) => reported(async () => {
  const load = async () => (await optionsOf(ipv6 ? "::/0" : "0.0.0.0/0", "", true)).options;
  const known = await load();
  const before = optionValues(known);
  await propose(place, `Options for all ${ipv6 ? "IPv6" : "IPv4"} subnets`, "/v1/options:draft",
    (values) => optionFields(values, async () => ({ options: known, inherited: { options: [] } })), async (values) => {
      refuseConflicts(before, values, optionValues(await load()));
      return { ipv6, options: changedOptions(before, values) };
    }, again, { ...before });
});

/** subnetForm returns the current data for the form of a subnet. fixed, if given, names the options that have a field of their own. */
async function subnetForm(prefix, fixed) {
  const [{ subnet: s }, known] = await Promise.all([get("/v1/subnets/" + prefix), optionsOf(prefix)]);
  const own = (list) => list.filter((v) => v.source === `subnet ${prefix}`);
  // An option whose value depends on classes does not fit into the field for a list of addresses.
  fixed ??= ownFields.filter((name) => !known.options.find((o) => o.name === name)?.value.includes("{"));
  const option = (...names) => own(s.settings.options).find((o) => names.includes(o.name) && fixed.includes(o.name))?.value ?? "";
  const values = { name: s.name, note: s.note, exclude: s.exclude.join(", "), relays: s.relays.join(", "), routers: option("routers"), dns_servers: option("domain-name-servers", "dns-servers"),
    lease_time: own(s.settings.values).find((v) => v.key === "lease.default")?.value ?? "", ...optionValues(known.options, fixed) };
  // The form does not show the subnet's own maximum, so a maximum that differs from the lease time stays.
  const single = own(s.settings.values).every((v) => v.key !== "lease.max" || v.value === values.lease_time);
  return { values, known, fixed, single };
}

/** changeSubnet shows the dialog for the subnet's own settings. Unchanged fields keep their text in the configuration. */
export const changeSubnet = (place, prefix, again) => reported(async () => {
  const { values: before, known, fixed } = await subnetForm(prefix);
  await propose(place, `Change the subnet ${prefix}`, "/v1/subnets:draft", (values) => {
    const inheriting = settings(values);
    showSettings(inheriting, known.inherited);
    return [...inheriting, exclusions(values), ...about(values), optionFields(values, async () => known, fixed)];
  }, async (values) => {
    const now = await subnetForm(prefix, fixed);
    refuseConflicts(before, values, now.values);
    return { ...onlyChanged(settingsBody(values), before, values), single_lease_time: now.single, prefix };
  }, again, { ...before });
});

/** reported runs act, and shows its error at the top of the page. */
export const reported = (act) => act().catch((e) => {
  document.querySelector("#done")?.remove();
  const line = Object.assign(problem(e), { id: "done" });
  document.querySelector("main h1")?.after(line);
  line.scrollIntoView({ block: "nearest" });
});

/** changedOptions returns the options whose fields differ, by name. A removed option has an empty value. */
const changedOptions = (before, values) => Object.fromEntries(changedFields(before, values).filter((name) => name.startsWith("options."))
  .map((name) => [name.slice("options.".length), values[name] ?? ""]));

const exclusions = (values) => el("div.whole", {},
  field("exclude", { example: "10.67.0.1-10.67.0.49, 10.67.0.67", value: values.exclude }, "Excluded from the pools: addresses, ranges or prefixes, separated by commas"));

const settings = (values) => [
  field("routers", { example: "10.67.0.1", value: values.routers }, "Routers"),
  field("dns_servers", { example: "10.67.0.53", value: values.dns_servers }, "DNS servers"),
  field("relays", { placeholder: "any relay agent", value: values.relays }, "Only these relay agents"),
  field("lease_time", { example: "8h", value: values.lease_time }, "Lease time"),
];

const settingsBody = (values) => ({ prefix: values.prefix, name: values.name, note: values.note, lease_time: values.lease_time.trim(),
  routers: listed(values.routers), dns_servers: listed(values.dns_servers), relays: listed(values.relays), exclude: ranges(values.exclude) });

/** onlyChanged returns the fields of body that the user has changed, their mask, and the changed options. In JSON, a field mask uses dnsServers for dns_servers. */
function onlyChanged(body, before, values) {
  const names = changedFields(before, values).filter((name) => name in body);
  return { ...Object.fromEntries(names.map((name) => [name, body[name]])), options: changedOptions(before, values),
    update_mask: names.map((name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase())).join() };
}

/** poolForm returns the current data for the form of the pool with a range, or of a new pool. */
async function poolForm(prefix, range) {
  const [own, { subnet }] = await Promise.all([optionsOf(prefix, range), get("/v1/subnets/" + prefix)]);
  const pool = subnet.pools.find((p) => p.range === range);
  return { known: { ...own, inherited: subnet.settings }, values: pool ? { range, name: pool.name, note: pool.note, ...optionValues(own.options) } : {} };
}

/** changePool shows the dialog that changes a pool, or that adds a pool if pool is null. */
export const changePool = (place, prefix, pool, again) => reported(async () => {
  const { known, values: before } = await poolForm(prefix, pool?.range);
  await propose(place, pool ? `Change the pool ${pool.range}` : `New pool in ${prefix}`, "/v1/subnets:draftPool",
    (values) => [el("div.whole", {}, field("range", { required: true, example: "10.67.0.100-10.67.0.199", value: values.range }, "Range")), ...about(values),
      optionFields(values, async () => known)],
    async (values) => {
      const body = { range: values.range, name: values.name, note: values.note };
      if (!pool) return { ...body, prefix, options: changedOptions({}, values) };
      refuseConflicts(before, values, (await poolForm(prefix, pool.range)).values);
      return { ...onlyChanged(body, before, values), prefix, pool: pool.range };
    }, again, { ...before });
});

/** deleteSubnet deletes a subnet with its reservations after a confirmation. It calls deleted afterwards, and restored if the deletion is undone. */
export const deleteSubnet = (place, s, deleted, restored) => reported(async () => {
  const records = await recordsIn(s.prefix);
  const others = s.reservation_count - records.length;
  const effect = ["Clients in this subnet will get no answer.",
    records.length > 0 && ` This also deletes ${many(records.length, "reservation")} outside the configuration file, which neither Undo nor a rollback restores. To keep a copy, export the reservations first.`,
    others > 0 && ` ${many(others, "reservation")} of the configuration file or of a source will no longer apply.`];
  await withdraw(place, `subnet ${s.prefix}`, "/v1/subnets:draft", { prefix: s.prefix }, effect, deleted, restored, records);
});

export const deletePool = (place, prefix, pool, again) => withdraw(place, `pool ${pool.range}`, "/v1/subnets:draftPool", { prefix, pool: pool.range },
  "Clients cannot renew the addresses of this pool, unless the addresses are reserved for them.", again, again);

/**
 * withdraw shows the effect of a deletion, applies it after a confirmation, and offers to undo it. The undo is refused after any later revision.
 * records are deleted last, so that a refused configuration loses none.
 */
const withdraw = (place, what, path, request, effect, deleted, restored, records = []) => reported(async () => {
  const draft = await post(path, { ...request, delete: true });
  const change = await changeOf(draft);
  let made;
  let before; // A fresh preview may have replaced the draft.
  if (!place.isConnected || !await preview({ ...change, title: `Delete the ${what}?`, note: el("p", {}, effect), action: "Delete", grave: true,
    apply: async (more) => { made = await change.apply(more); before = more.expected_revision; } })) return;
  const failure = records.length > 0 && await deleteRecords(records).catch((e) => e);
  await deleted();
  if (failure) throw new Error(`The ${what} was deleted, but some of its reservations may remain. Delete them under Devices, Reservations. ${failure.message}`);
  const done = records.length ? `The ${what} and ${many(records.length, "reservation")} were deleted. Undo restores only the subnet.` : `The ${what} was deleted.`;
  revocable(done, async () => {
    const { revision: { revision: now } } = await get("/v1/config");
    if (now !== made.revision) {
      throw new Error(`The configuration has changed again since the deletion. To restore the ${what}, copy it from revision ${before} under Settings, Configuration.`);
    }
    await post("/v1/config:rollback", { revision: before, expected_revision: made.revision, comment: `undo the deletion of ${what}` });
  }, restored);
});

/** changeOf compares a draft with the active configuration, and returns the argument for preview. */
export async function changeOf(draft) {
  const request = { source: draft.source, name: fileName, expected_revision: draft.revision };
  const [diff, { revision: now }] = await Promise.all([post("/v1/config:diff", { ...request, changes_only: true }), get("/v1/config").catch(() => ({}))]);
  return { request, diff, lines: linesOf(now?.source ?? "", draft.source), apply: (more) => post("/v1/config:apply", { ...request, ...more }) };
}

const about = (values) => [field("name", { example: "Office, second floor", value: values.name }, "Display name"), lines("note", values.note, "Note")];

const ranges = (text) => text.split(",").map((r) => r.trim()).filter(Boolean);

/** draftOf returns a draft that is based on the same revision as bodyOf has read, so that no change by somebody else escapes bodyOf. */
async function draftOf(path, bodyOf) {
  const { revision } = await get("/v1/subnets", { page_size: 1 });
  const draft = await post(path, await bodyOf());
  return draft.revision === revision ? draft : draftOf(path, bodyOf);
}

/**
 * propose shows a form until the change is applied or cancelled. The node writes the change into the text of the active configuration, and reports
 * invalid fields. Then the difference is shown. Cancelling this preview returns to the form.
 */
async function propose(place, title, path, fieldsOf, bodyOf, again, values = {}) {
  let change;
  const write = async (input) => {
    values = input;
    change = await changeOf(await draftOf(path, () => bodyOf(input)));
  };
  while (place.isConnected && await ask(title, el("div.fields", {}, fieldsOf(values)), "Preview", write)) {
    if (await preview({ ...change, title: "Apply this change to all nodes?", action: "Apply" })) {
      again(values);
      return;
    }
  }
}

/**
 * linesOf shows the lines that differ between two texts, with one line of context above. It ignores the revision comment in the first line of before.
 */
function linesOf(before, after) {
  const [old, now] = [before, after].map((text) => text.replace(/^# Revision .*\n/, "").split("\n"));
  let first = 0;
  while (first < old.length && first < now.length && old[first] === now[first]) first++;
  let last = 0;
  while (last < old.length - first && last < now.length - first && old.at(-1 - last) === now.at(-1 - last)) last++;
  const lines = (mark, kind, list) => list.map((l) => el(kind, {}, `${mark} ${l}\n`));
  return el("pre.changed", { tabindex: 0, "aria-label": "Changed lines of the configuration" }, first > 0 && `  ${now[first - 1]}\n`,
    lines("-", "del", old.slice(first, old.length - last)), lines("+", "ins", now.slice(first, now.length - last)));
}
