// The accounts page for administrators, and the dialog in which users change their own password.
import { all, may, me, patch, post, query, remove } from "./api.js";
import { ask, el, field, fill, listed, person, when, word } from "./dom.js";
import { menu } from "./menu.js";
import { table } from "./table.js";

const roles = [["VIEWER", "can view everything except accounts"], ["OPERATOR", "can also change leases and nodes"],
  ["EDITOR", "can also change the configuration and reservations"], ["ADMINISTRATOR", "can do everything"]];

export async function accounts(place) {
  if (!may("ROLE_ADMINISTRATOR", true)) {
    const mine = may("ROLE_ADMINISTRATOR") ? `Your account is restricted to ${me.subnets.join(", ")}` : `Your role is ${word(me.role, "ROLE_")}`;
    place.append(el("p", {}, `${mine}. To manage accounts and tokens, you need the administrator role without a restriction to subnets.`));
    return;
  }
  const list = el("div", {});
  const tokenList = el("div", {});
  const show = async () => {
    const [known, tokens] = await Promise.all([all("/v1/accounts", "accounts"), all("/v1/tokens", "api_tokens", { logins: true })]);
    fill(tokenList, tokenTable(tokens, show));
    fill(list, table("Accounts", ["Name", "Role", "Subnets", ""], known.map((a) => [
      a.name, [word(a.role, "ROLE_"), a.disabled && el("span.bad", {}, " disabled"), !a.has_password && el("span.faint", {}, " no password")],
      a.subnets.join(", ") || "all", menu(a.name, () => [["Change", change], ["Set password", password], ["Delete", end, true]].map(([title, act, grave]) => [title, () => act(a, show), grave])),
    ]), "There are no accounts yet. Access is only possible with a certificate, or as root on a node.", { noun: "account" }));
  };
  place.append(el("div.row.end", {}, el("button.main", { onclick: () => add(show) }, "New account…")), list, el("h2", {}, "Tokens and logins"), tokenList);
  await show();
}

/**
 * tokenTable lists tokens, client certificates and logins. It calls again after one was revoked.
 * @type {(tokens: Record<string, any>[], again: () => void) => HTMLElement}
 */
const tokenTable = (tokens, again) => table("Tokens and logins", ["ID", "Account", "For", "Role", "-Created", "Expires", ""], tokens.map((t) => [
  el("span.mono", {}, t.id), t.account, t.login ? el("span", {}, t.name ? "login of " : "login", person(t.name)) : t.name, word(t.role, "ROLE_"),
  el("span.tight", {}, when(t.create_time)), el("span.tight", {}, when(t.expire_time)), menu(`token ${t.id}`, () => [["Revoke", () => revoke(t, again), true]]),
]), "There are no tokens or logins.", { noun: "token" });

/** @type {(token: Record<string, any>, again: () => void) => Promise<unknown>} */
const revoke = async (t, again) => await ask(`Revoke the ${t.login ? "login" : "token"} ${t.id} of ${t.account}?`,
  el("p", {}, t.login ? "Its user must log in again." : "Programs that use it are refused at once. This cannot be undone."),
  "Revoke", () => remove("/v1/tokens/" + t.id), true) && again();

const passwordField = (name, title, more = {}) =>
  field(name, { type: "password", required: true, minlength: 10, autocomplete: "new-password", ...more }, title);
const rights = (a) => [
  el("label", {}, "Role", el("select", { name: "role" }, roles.map(([role, what]) =>
    el("option", { value: "ROLE_" + role, selected: a.role === "ROLE_" + role }, `${role.toLowerCase()}: ${what}`)))),
  field("subnets", { value: a.subnets?.join(", "), placeholder: "all" }, "Restrict changes to these subnets"),
];
const rightsOf = ({ role, subnets }) => ({ role, subnets: listed(subnets) });
const at = (a) => "/v1/accounts/" + encodeURIComponent(a.name);

const add = async (again) => await ask("New account", el("div.list", {}, field("name", { required: true }, "Name"), passwordField("password", "Password"), rights({})),
  "Create", ({ name, password: secret, ...values }) => post("/v1/accounts", { account: { name, ...rightsOf(values) }, password: secret })) && again();

/**
 * shown has the fields that the form can change, each with a function that returns its value as text.
 * @type {Record<string, (account: Record<string, any>) => string>}
 */
const shown = {
  role: (a) => word(a.role, "ROLE_"),
  subnets: (a) => a.subnets.toSorted().join(", ") || "all",
  disabled: (a) => (a.disabled ? "yes" : "no"),
};

/**
 * change sends only the fields that the user has changed. If somebody else has changed one of them meanwhile, the user must confirm once more.
 * @type {(account: Record<string, any>, again: () => void) => Promise<void>}
 */
async function change(a, again) {
  let seen = a;
  await ask(`Change the account ${a.name}`, el("div.list", {}, rights(a),
    el("label", {}, el("input.check", { type: "checkbox", name: "disabled", checked: a.disabled }), "Disabled: nobody can log in with this account")),
  "Change", async ({ disabled, ...values }) => {
    const wanted = { ...rightsOf(values), disabled: Boolean(disabled) };
    const names = Object.keys(shown).filter((name) => shown[name](wanted) !== shown[name](a));
    if (!names.length) return null;
    const now = (await all("/v1/accounts", "accounts")).find((other) => other.name === a.name);
    if (!now) throw new Error(`Somebody else has deleted the account ${a.name}.`);
    const clashes = names.filter((name) => ![seen, wanted].some((known) => shown[name](known) === shown[name](now)));
    const said = clashes.map((name) => `${name} from ${shown[name](seen)} to ${shown[name](now)}`);
    if (clashes.length) {
      seen = { ...seen, ...Object.fromEntries(clashes.map((name) => [name, now[name]])) };
      throw new Error(`Somebody else has changed ${said.join(", and ")}. Nothing was saved. Press Change again to overwrite that change.`);
    }
    return patch(at(a) + query({ expected_revision: now.revision }), Object.fromEntries(names.map((name) => [name, wanted[name]])));
  });
  again(); // Also after a cancelled form, which may have shown that the list is outdated.
}

const password = async (a, again) => await ask(`New password for ${a.name}`, [passwordField("password", "New password"),
  el("p.faint", {}, "This logs the account out everywhere.")],
"Set", ({ password: secret }) => post("/v1/password", { name: a.name, password: secret })) && again();

const end = async (a, again) => await ask(`Delete the account ${a.name}?`, [
  el("p", {}, "Its logins, tokens and certificates are revoked at once."),
], "Delete", () => remove(at(a)), true) && again();

/** ownPassword changes the current user's password. The user then has to log in again. */
export const ownPassword = (again) => ask("Change your password", el("div.list", {},
  !may("ROLE_ADMINISTRATOR", true) && passwordField("current", "Current password", { minlength: 1, autocomplete: "current-password" }),
  passwordField("password", "New password"), el("p.faint", {}, "Afterwards you must log in again, here and on other devices.")),
"Change", async ({ current, password: secret }) => {
  await post("/v1/password", { current_password: current, password: secret });
  again();
});
