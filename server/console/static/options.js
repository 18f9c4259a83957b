// The part of a form that sets DHCP options, with a search by name or code.
import { get } from "./api.js";
import { el, exampleHint, fill, listed } from "./dom.js";
import { showInherited } from "./inherited.js";

/** @typedef {import("./api.js").Message} Message */
/** @typedef {{options: Message[], inherited: any}} Known The answer of /v1/options. */

const most = 7; // maximum number of search results

// Words that people search for, but that are not in the name or title of the option.
/** @type {Record<string, string>} */
const synonyms = {
  routers: "gateway",
  "domain-name-servers": "dns",
  "domain-search": "dns suffix",
  "domain-name": "dns suffix",
  "netbios-name-servers": "wins",
  "boot-file-name": "pxe",
  "tftp-server-name": "pxe",
  "ntp-servers": "time",
  "ntp-server": "time",
};

/**
 * optionsOf fetches the options that a subnet or one of its pools can set, with their current values, and the
 * settings that it inherits.
 * @type {(prefix: string, pool?: string, global?: boolean, part?: string) => Promise<Known>}
 */
export const optionsOf = (prefix, pool, global, part) => get("/v1/options", { prefix, pool, global, part });

/**
 * optionValues returns the form data for the options that have a value, except for those named in except.
 * @type {(known: Message[], except?: string[]) => Record<string, string>}
 */
export const optionValues = (known, except = []) =>
  Object.fromEntries(
    known.filter((o) => o.value && !except.includes(o.name)).map((o) => ["options." + o.name, o.value]));

/**
 * matches returns the options that match a search, best first. A code without a name can be set, too.
 * @type {(known: Message[], text: string) => Message[]}
 */
function matches(known, text) {
  const words = text
    .toLowerCase()
    .replace(/^option\s+/, "")
    .split(/[\s_-]+/)
    .filter(Boolean);
  if (!words.length) return [];
  if (words.length === 1 && /^0*[1-9]\d*$/.test(words[0])) {
    const code = Number(words[0]); // Windows writes codes with three digits.
    return [
      known.find((o) => o.code === code) ?? {
        code,
        name: String(code),
        title: "an option without a name",
        type: "octets",
        example: "hex:0a0b",
      },
    ];
  }
  const rank = (/** @type {Message} */ o) =>
    o.name === words.join("-") ? 0 : o.name.startsWith(words[0]) ? 1 : 2;
  return known
    .filter((o) =>
      words.every((w) => `${o.name} ${o.title} ${synonyms[o.name] ?? ""}`.toLowerCase().includes(w)))
    .sort((a, b) => rank(a) - rank(b));
}

/**
 * withCommas separates a list of addresses with commas, as the node expects. Other text stays unchanged.
 * @param {string} text
 */
const withCommas = (text) => (/^[\da-f.:\s,]+$/i.test(text) ? listed(text).join(", ") : text);

/**
 * optionFields creates one field for each option in the form data values, and a search that adds more fields.
 * load returns the result of optionsOf. The options in fixed already have a field elsewhere in the form.
 * @type {(values: Message, load: () => Promise<Known>, fixed?: string[]) => HTMLElement}
 */
export function optionFields(values, load, fixed = []) {
  const rows = el("div.list", {});
  /** @type {(name: string, value: string, loaded: Promise<Known>) => HTMLInputElement} */
  const add = (name, value, loaded) => {
    const input = el("input.mono", {
      name: "options." + name,
      value,
      autocomplete: "off",
      spellcheck: "false",
    });
    const about = el("span", {});
    const row = el("div.option", {},
      el("label", {}, el("strong", {}, name), about, input),
      el("button.plain",
        {
          type: "button",
          "aria-label": `Remove ${name}`,
          onclick: () => {
            row.remove();
            search.focus();
          },
        },
        "Remove"));
    loaded.then(
      ({ options, inherited }) => {
        const o = options.find((o) => o.name === name) ?? matches(options, name)[0];
        if (!o) return;
        about.textContent = ` option ${o.code}, ${o.type}`;
        if (/address/.test(o.type))
          input.onchange = () => {
            input.value = withCommas(input.value);
          };
        input.after(exampleHint(o.example));
        showInherited(input,
          inherited.options.find((/** @type {Message} */ i) => i.code === Number(o.code)));
      },
      () => {});
    rows.append(row);
    return input;
  };
  const choose = (/** @type {Message} */ o) => {
    const name = fixed.includes(o.name)
      ? o.name === "routers"
        ? "routers"
        : "dns_servers"
      : "options." + o.name;
    search.value = "";
    offer([]);
    const existing = search.form?.elements.namedItem(name);
    (existing instanceof HTMLElement ? existing : add(o.name, "", loading ?? load())).focus();
  };

  /** @type {Message[]} */
  let found = [];
  let active = 0;
  const results = el("ul.results", {
    id: "option-results",
    role: "listbox",
    "aria-label": "Options",
    hidden: true,
  });
  const state = el("span.hint", { role: "status" });
  const offer = (/** @type {Message[]} */ list, at = 0) => {
    [found, active] = [list, at];
    fill(results,
      list.map((o, i) =>
        el("li",
          { id: "option-" + i, role: "option", "aria-selected": String(i === at), onclick: () => choose(o) },
          el("span.faint", {}, o.code),
          el("span", {}, o.name),
          el("span.faint", {}, o.title))));
    results.hidden = !list.length;
    search.ariaExpanded = String(list.length > 0);
    search.setAttribute("aria-activedescendant", list.length ? "option-" + at : "");
    fill(state);
    results.scrollIntoView({ block: "nearest" });
  };
  /** @type {Promise<Known> | null} */
  let loading;
  const search = el("input", {
    type: "search",
    role: "combobox",
    "aria-controls": "option-results",
    "aria-expanded": "false",
    "aria-autocomplete": "list",
    autocomplete: "off",
    placeholder: "Name or code, such as ntp or 66",
    onblur: () => {
      loading = null;
    }, // The IP version in the form may change.
    oninput: async () => {
      try {
        const all = matches((await (loading ??= load())).options, search.value);
        offer(all.slice(0, most));
        fill(state,
          all.length > most
            ? `${all.length - most} more options match.`
            : !all.length && search.value.trim() && "No option has this name. Type its code instead.");
      } catch (e) {
        fill(state, /** @type {Error} */ (e).message);
      }
    },
    onkeydown: (/** @type {KeyboardEvent} */ event) => {
      const by = { ArrowDown: 1, ArrowUp: found.length - 1 }[event.key];
      if (event.key === "Enter" && search.value) event.preventDefault();
      if (!found.length) return;
      if (by != null) offer(found, (active + by) % found.length);
      else if (event.key === "Enter") choose(found[active]);
      else if (event.key === "Escape") offer([]);
      else return;
      event.preventDefault();
    },
  });
  let known;
  for (const [field, value] of Object.entries(values).filter(([name]) => name.startsWith("options."))) {
    add(field.slice("options.".length), value, (known ??= load()));
  }
  return el("fieldset.whole", {},
    el("legend", {}, "DHCP options"),
    rows,
    el("label", {}, "Add an option", search),
    results,
    state);
}
