// Forms that add and change subnets and pools by editing the text of the configuration.
import { consult, get, pathOf } from "./api.js";
import { currentText } from "./changedlines.js";
import { fileName } from "./configuration.js";
import { ask } from "./dialog.js";
import { el, field, fill, lines, listed } from "./dom.js";
import { changedFields, refuseConflicts } from "./editing.js";
import { showSettings } from "./inherited.js";
import { go, pageOfSubnet } from "./links.js";
import { optionFields, optionsOf, optionValues } from "./options.js";
import { listParts, partOf, partOptions } from "./parts.js";
import { preview } from "./preview.js";
import { compared } from "./rebase.js";
import { perform, report } from "./results.js";
import { mayWrite } from "./rights.js";

/** @typedef {import("./api.js").Message} Message */
/** @typedef {import("./dialog.js").Values} Values */

// options that the form for a subnet always shows
const ownFields = ["routers", "domain-name-servers", "dns-servers"];

/** @type {Record<string, string[]>} The examples of the fields, for IPv4 and for IPv6. */
const examples = {
  prefix: ["10.67.0.0/24", "2001:db8:67::/64"],
  pools: ["10.67.0.100-10.67.0.199", "2001:db8:67::100-2001:db8:67::1ff"],
  range: [
    "10.67.0.100-10.67.0.199",
    "2001:db8:67::100-2001:db8:67::1ff, or 2001:db8:1000::/36 with a length",
  ],
  exclude: ["10.67.0.1-10.67.0.49, 10.67.0.67", "2001:db8:67::1-2001:db8:67::ff"],
  dns_servers: ["10.67.0.53", "2001:db8:67::53"],
};

/**
 * fitTo shows the examples and the fields of a prefix's IP version in a form, and returns the form. DHCPv6
 * has no option for routers.
 * @type {(prefix: string, form: HTMLElement) => HTMLElement}
 */
function fitTo(prefix, form) {
  const ipv6 = prefix.includes(":");
  for (const input of form.querySelectorAll("input")) {
    const example = examples[input.name]?.[Number(ipv6)];
    if (example) input.parentElement?.querySelector(".example > span")?.replaceChildren(example);
    if (input.name !== "routers") continue;
    input.disabled = ipv6;
    input.parentElement?.toggleAttribute("hidden", ipv6);
  }
  return form;
}

/** @type {(name: string, title: string, more: Message) => HTMLElement} */
const addressField = (name, title, more) => field(name, { example: examples[name][0], ...more }, title);

/** @type {(prefix: string, ...fields: unknown[]) => HTMLElement} */
const formOf = (prefix, ...fields) => fitTo(prefix, el("div.fields", {}, fields));

/**
 * addSubnet shows the dialog for a new subnet, and then opens its page. given holds initial values. With
 * given.asked, clients wait for the subnet, so it needs a pool.
 * @param {Message} given
 */
export async function addSubnet(given = {}) {
  const part = el("select", { name: "part" });
  const choice = el("label.whole", { hidden: true }, "Part of the configuration", part);
  const label = addressField("prefix", "Prefix", { required: true, value: given.prefix });
  const prefix = /** @type {HTMLInputElement} */ (label.querySelector("input"));
  const known = () => optionsOf(prefix.value.includes(":") ? "::/0" : "0.0.0.0/0", "", undefined, part.value);
  const inheriting = settings(given);
  const inherit = () =>
    known().then(
      ({ inherited }) => showSettings(inheriting, inherited),
      () => {},
    ); // Preview reports errors.
  const pools = addressField("pools", "Pools: ranges, separated by commas", {
    value: given.asked && poolFor(given.prefix, given.routers),
    required: Boolean(given.asked),
    autofocus: Boolean(given.prefix),
  });
  const form = formOf(prefix.value, label, pools,
    choice,
    exclusions(given),
    inheriting,
    about(given),
    optionFields(given, known, ownFields));
  prefix.addEventListener("input", () => fitTo(prefix.value, form));
  prefix.addEventListener("change", inherit);
  part.addEventListener("change", inherit);
  inherit();
  // The form does not wait for the node. Without the list, the subnet goes to the main text.
  listParts().then(
    (parts) => {
      if (parts.length < 2) return;
      fill(part, partOptions(parts.map((p) => p.name).filter(mayWrite)));
      choice.hidden = false;
      inherit();
    },
    () => {});
  const page = location.hash;
  const added = await propose("New subnet", "/v1/subnets:draft", form, async (values) => ({
    ...settingsBody(values),
    part: values.part,
    single_lease_time: true,
    pools: ranges(values.pools),
    options: changedOptions({}, values),
  }));
  if (!added || location.hash !== page) return;
  addEventListener("hashchange", () => report(`The subnet ${prefix.value} was added.`), { once: true });
  go(pageOfSubnet(prefix.value.trim()));
}

/**
 * poolFor proposes the half of an IPv4 prefix that does not contain the router, without the first and the
 * last address of the prefix.
 * @type {(prefix: string, router: string | null) => string}
 */
function poolFor(prefix, router) {
  const number = (/** @type {string | null} */ address) =>
    (address ?? "").split(".").reduce((n, octet) => n * 256 + Number(octet), 0);
  const words = (/** @type {number} */ n) => [24, 16, 8, 0].map((shift) => (n >>> shift) & 255).join(".");
  const [address, length] = prefix.split("/");
  if (address.includes(":") || !(Number(length) <= 29)) return "";
  const [first, half] = [number(address), 2 ** (31 - Number(length))];
  return (
    number(router) >= first + half ? [first + 1, first + half - 1] : [first + half, first + 2 * half - 2]
  )
    .map(words)
    .join("-");
}

/**
 * changeGlobalOptions shows the dialog for the options that all subnets of an IP version inherit.
 * @type {(ipv6: boolean) => Promise<void>}
 */
export const changeGlobalOptions = (ipv6) =>
  perform("Loading the form…", async () => {
    const load = async () => (await optionsOf(ipv6 ? "::/0" : "0.0.0.0/0", "", true)).options;
    const known = await load();
    const before = optionValues(known);
    const form = el("div.fields", {},
      optionFields(before, async () => ({ options: known, inherited: { options: [] } })));
    return () =>
      propose(
        `Options for all ${ipv6 ? "IPv6" : "IPv4"} subnets`,
        "/v1/options:draft",
        form,
        async (values) => {
          refuseConflicts(before, values, optionValues(await load()));
          return { ipv6, options: changedOptions(before, values) };
        },
      );
  });

/**
 * subnetForm returns the current data for the form of a subnet. fixed, if given, names the options that have
 * a field of their own.
 * @type {(prefix: string, fixed?: string[]) => Promise<Message>}
 */
async function subnetForm(prefix, fixed) {
  const [{ subnet: s }, known] = await Promise.all([get(pathOf("subnets", prefix)), optionsOf(prefix)]);
  const own = (/** @type {Message[]} */ list) => list.filter((v) => v.source === `subnet ${s.prefix}`);
  // An option whose value depends on classes does not fit into the field for a list of addresses.
  fixed ??= ownFields.filter((name) => !known.options.find((o) => o.name === name)?.value.includes("{"));
  const option = (/** @type {string[]} */ ...names) =>
    own(s.settings.options).find((o) => names.includes(o.name) && fixed.includes(o.name))?.value ?? "";
  const values = {
    name: s.name,
    note: s.note,
    exclude: s.exclude.join(", "),
    relays: s.relays.join(", "),
    routers: option("routers"),
    dns_servers: option("domain-name-servers", "dns-servers"),
    lease_time: own(s.settings.values).find((v) => v.key === "lease.default")?.value ?? "",
    ...optionValues(known.options, fixed),
  };
  // The form does not show the subnet's own maximum, so a maximum that differs from the lease time stays.
  const single = own(s.settings.values).every((v) => v.key !== "lease.max" || v.value === values.lease_time);
  return { values, known, fixed, single };
}

/**
 * changeSubnet shows the dialog for the subnet's own settings. Unchanged fields keep their text in the
 * configuration.
 * @type {(prefix: string) => Promise<void>}
 */
export const changeSubnet = (prefix) =>
  perform("Loading the form…", async () => {
    const { values: before, known, fixed } = await subnetForm(prefix);
    const inheriting = settings(before);
    showSettings(inheriting, known.inherited);
    const form = formOf(prefix, inheriting,
      exclusions(before),
      about(before),
      optionFields(before, async () => known, fixed));
    return () =>
      propose(`Change the subnet ${prefix}`, "/v1/subnets:draft", form, async (values) => {
        const now = await subnetForm(prefix, fixed);
        refuseConflicts(before, values, now.values);
        return {
          ...onlyChanged(settingsBody(values), before, values),
          single_lease_time: now.single,
          prefix,
        };
      });
  });

/**
 * changedOptions returns the options whose fields differ, by name. A removed option has an empty value.
 * @type {(before: Values, values: Values) => Values}
 */
const changedOptions = (before, values) =>
  Object.fromEntries(
    changedFields(before, values)
      .filter((name) => name.startsWith("options."))
      .map((name) => [name.slice("options.".length), values[name] ?? ""]));

/** @type {(values: Message) => HTMLElement} */
const exclusions = (values) =>
  el("div.whole", {},
    addressField("exclude", "Excluded from the pools: addresses, ranges or prefixes, separated by commas", {
      value: values.exclude,
    }),
  );

/** @type {(values: Message) => HTMLElement[]} */
const settings = (values) => [
  field("routers", { example: "10.67.0.1", value: values.routers }, "Routers"),
  addressField("dns_servers", "DNS servers", { value: values.dns_servers }),
  field("relays", { placeholder: "any relay agent", value: values.relays }, "Only these relay agents"),
  field("lease_time", { example: "8h", value: values.lease_time }, "Lease time"),
];

/** @type {(values: Values) => Message} */
const settingsBody = (values) => ({
  prefix: values.prefix,
  name: values.name,
  note: values.note,
  lease_time: values.lease_time.trim(),
  routers: listed(values.routers ?? ""),
  dns_servers: listed(values.dns_servers),
  relays: listed(values.relays),
  exclude: ranges(values.exclude),
});

/**
 * onlyChanged returns the fields of body that the user has changed, their mask, and the changed options. In
 * JSON, a field mask uses dnsServers for dns_servers.
 * @type {(body: Message, before: Values, values: Values) => Message}
 */
function onlyChanged(body, before, values) {
  const names = changedFields(before, values).filter((name) => name in body);
  return {
    ...Object.fromEntries(names.map((name) => [name, body[name]])),
    options: changedOptions(before, values),
    update_mask: names.map((name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase())).join(),
  };
}

/**
 * poolForm returns the current data for the form of the pool with a range, or of a new pool.
 * @type {(prefix: string, range?: string) => Promise<Message>}
 */
async function poolForm(prefix, range) {
  const [own, { subnet }] = await Promise.all([optionsOf(prefix, range), get(pathOf("subnets", prefix))]);
  const pool = subnet.pools.find((/** @type {Message} */ p) => p.range === range);
  return {
    known: { ...own, inherited: subnet.settings },
    values: pool
      ? {
          range,
          length: String(pool.length || ""),
          name: pool.name,
          note: pool.note,
          ...optionValues(own.options),
        }
      : {},
  };
}

/**
 * changePool shows the dialog that changes a pool, or that adds a pool if no pool is given.
 * @type {(prefix: string, pool?: Message) => Promise<void>}
 */
export const changePool = (prefix, pool) =>
  perform("Loading the form…", async () => {
    const { known, values: before } = await poolForm(prefix, pool?.range);
    const length = {
      type: "number",
      min: 1,
      max: 127,
      placeholder: "none: addresses",
      example: "56",
      value: before.length,
    };
    const form = formOf(prefix,
      el("div.whole", {}, addressField("range", "Range", { required: true, value: before.range })),
      prefix.includes(":") && field("length", length, "Length of delegated prefixes"),
      about(before),
      optionFields(before, async () => known));
    const title = pool ? `Change the pool ${pool.range}` : `New pool in ${prefix}`;
    return () =>
      propose(title, "/v1/subnets:draftPool", form, async (values) => {
        const body = {
          range: values.range,
          length: Number(values.length) || undefined,
          name: values.name,
          note: values.note,
        };
        if (!pool) return { ...body, prefix, options: changedOptions({}, values) };
        refuseConflicts(before, values, (await poolForm(prefix, pool.range)).values);
        return { ...onlyChanged(body, before, values), prefix, pool: pool.range };
      });
  });

/**
 * changeOf compares a draft with the active configuration, and returns the basis of the argument for preview.
 * @param {Message} draft
 */
export async function changeOf(draft) {
  const request = { source: draft.source, name: fileName, expected_revision: draft.revision };
  const diff = await compared(request);
  const current = await currentText(partOf(diff));
  return { request, diff, current };
}

/** @type {(values: Message) => HTMLElement[]} */
const about = (values) => [
  field("name", { example: "Office, second floor", value: values.name }, "Display name"),
  lines("note", values.note, "Note"),
];

/** @type {(text: string) => string[]} */
const ranges = (text) =>
  text
    .split(",")
    .map((r) => r.trim())
    .filter(Boolean);

/**
 * draftOf returns a draft whose part has not changed since bodyOf has read it, so that no change by somebody
 * else escapes bodyOf. A draft has the last revision of its own part, which can be older than the cluster's.
 * @type {(path: string, bodyOf: () => Promise<Message>) => Promise<Message>}
 */
async function draftOf(path, bodyOf) {
  const { revision } = await get("/v1/subnets", { page_size: 1 });
  const draft = await consult(path, await bodyOf());
  return Number(draft.revision) <= Number(revision) ? draft : draftOf(path, bodyOf);
}

/**
 * propose shows a form until the change is applied or cancelled. The node writes the change into the text of
 * the active configuration, and reports invalid fields. Then the difference is shown. Cancelling this preview
 * returns to the form.
 * @type {(title: string, path: string, form: Element, bodyOf: (v: Values) => Promise<Message>) =>
 *   Promise<boolean>}
 */
function propose(title, path, form, bodyOf) {
  return ask(title, form, "Preview", async (values) => {
    const change = await changeOf(await draftOf(path, () => bodyOf(values)));
    /** @type {import("./preview.js").Change["apply"]} */
    const apply = async (fields, send) => {
      const { revision, unchanged } = await send.post("/v1/config:apply", { ...change.request, ...fields });
      return unchanged ? "Nothing was changed." : `The change was applied, as revision ${revision}.`;
    };
    return () => preview({ ...change, title: "Apply this change to all nodes?", action: "Apply", apply });
  });
}
