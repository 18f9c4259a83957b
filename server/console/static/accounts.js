// The accounts page for administrators, and the dialog in which users change their own password.
import { all, hasReason, isBelow, may, me, query, wrong } from "./api.js";
import { ask } from "./dialog.js";
import { el, field, listed, word } from "./dom.js";
import { menu } from "./menu.js";
import { table } from "./table.js";
import { addToken, isOwn, tokenTable } from "./tokens.js";
import { view } from "./view.js";

/** @typedef {import("./api.js").Message} Account */

const roles = {
  ROLE_VIEWER: "can view everything except accounts",
  ROLE_OPERATOR: "can also change leases and nodes",
  ROLE_EDITOR: "can also change the configuration and reservations",
  ROLE_ADMINISTRATOR: "can do everything",
};

/** @type {import("./links.js").Page} */
export function accounts(place, _, __, left) {
  if (!may("ROLE_ADMINISTRATOR", true)) {
    const mine = may("ROLE_ADMINISTRATOR")
      ? `Your account is restricted to ${me.subnets.join(", ")}`
      : `Your role is ${word(me.role, "ROLE_")}`;
    place.append(
      el("p", {},
        `${mine}. To manage accounts and tokens, you need the administrator role ` +
          "without a restriction to subnets."));
    return;
  }
  const body = el("div", {});
  place.append(el("div.row.end", {}, el("button.main", { onclick: add }, "New account…")), body);
  const load = (/** @type {AbortSignal} */ signal) =>
    Promise.all([
      all("/v1/accounts", "accounts", {}, signal),
      all("/v1/tokens", "api_tokens", { logins: true }, signal),
    ]);
  view(body, left, load, ([known, tokens]) => [
    table("Accounts",
      ["Name", "Role", "Subnets", ""],
      known.map(cellsOf),
      "There are no accounts yet. Access is only possible with a certificate, or as root on a node.",
      { noun: "account" }),
    el("div.heading", {},
      el("h2", {}, "Tokens and logins"),
      known.length > 0 && el("button", { onclick: () => addToken(known) }, "New token…")),
    tokenTable(tokens),
  ]);
}

/** @param {Account} a */
const cellsOf = (a) => [
  a.name,
  [
    word(a.role, "ROLE_"),
    a.disabled && el("span.bad", {}, " disabled"),
    !a.has_password && el("span.faint", {}, " no password"),
  ],
  a.subnets.join(", ") || "all",
  menu(a.name, () => [
    ["Change", () => change(a)],
    ["Set password", () => setPassword(a)],
    ["Delete", () => end(a), true],
  ]),
];

/** @type {(name: string, title: string, more?: object) => HTMLElement} */
const passwordField = (name, title, more) =>
  field(name,
    { type: "password", required: true, minlength: 10, autocomplete: "new-password", ...more },
    title);

/** @param {Account} a */
const rights = (a) => [
  el("label", {}, "Role",
    el("select", { name: "role" },
      Object.entries(roles).map(([value, what]) =>
        el("option", { value, selected: a.role === value }, `${word(value, "ROLE_")}: ${what}`)))),
  field("subnets", { value: a.subnets?.join(", "), placeholder: "all" }, "Restrict changes to these subnets"),
];

/** @param {Record<string, string>} values */
const rightsOf = ({ role, subnets }) => ({ role, subnets: listed(subnets) });

/** @param {Account} a */
const at = (a) => "/v1/accounts/" + encodeURIComponent(a.name);

/** @type {(a: Account, effect: string) => HTMLElement | false} */
const ownWarning = (a, effect) => isOwn(a.name) && el("p.warn", {}, `This is your own account. ${effect}`);

function add() {
  const optional = { required: false, placeholder: "none: only for tokens and single sign-on" };
  const fields = el("div.list", {},
    field("name", { required: true }, "Name"),
    passwordField("password", "Password", optional),
    rights({}));
  return ask("New account", fields, "Create", async ({ name, password, ...values }, send) => {
    await send.post("/v1/accounts", {
      account: { name, ...rightsOf(values) },
      password: password || undefined,
    });
    return `The account ${name} was created.` + (password ? "" : " A program needs a token for it.");
  });
}

/**
 * shown has the fields that the form can change, each with a function that returns its value as text.
 * @type {Record<string, (account: Account) => string>}
 */
const shown = {
  role: (a) => word(a.role, "ROLE_"),
  subnets: (a) => a.subnets.toSorted().join(", ") || "all",
  disabled: (a) => (a.disabled ? "yes" : "no"),
};

/**
 * change sends only the fields that the user has changed. If somebody else has changed one of them
 * meanwhile, the user must confirm once more.
 * @param {Account} a
 */
function change(a) {
  const seen = { ...a };
  const box = el("input.check", { type: "checkbox", name: "disabled", checked: a.disabled });
  const fields = el("div.list", {},
    ownWarning(a, "If you lower, restrict or disable it, only another administrator can undo that."),
    rights(a),
    el("label", {}, box, "Disabled: nobody can log in with this account"));
  return ask(`Change the account ${a.name}`, fields, "Change", async (values, send) => {
    /** @type {Account} */
    const wanted = { ...rightsOf(values), disabled: Boolean(values.disabled) };
    const names = Object.keys(shown).filter((name) => shown[name](wanted) !== shown[name](a));
    if (!names.length) return "Nothing was changed.";
    const now = (await all("/v1/accounts", "accounts", {}, send.signal)).find(
      (other) => other.name === a.name);
    if (!now) throw new Error(`Somebody else has deleted the account ${a.name}.`);
    const clashes = names.filter((name) => [seen, wanted].every((x) => shown[name](x) !== shown[name](now)));
    if (clashes.length) {
      const said = clashes.map((name) => `${name} from ${shown[name](seen)} to ${shown[name](now)}`);
      for (const name of clashes) seen[name] = now[name];
      throw new Error(
        `Somebody else has changed ${said.join(", and ")}. Nothing was saved. ` +
          "Press Change again to overwrite that change.");
    }
    const body = Object.fromEntries(names.map((name) => [name, wanted[name]]));
    // Only an account that is restricted to subnets can have parts.
    if (body.subnets?.length === 0 && now.parts.length) body.parts = [];
    await send.patch(at(a) + query({ expected_revision: now.revision }), body);
    const raised = names.includes("role") && isBelow(now.role, wanted.role);
    return (
      `The account ${a.name} was changed.` +
      (raised ? " Tell its users to log in again: logins and tokens keep the role that they began with." : "")
    );
  });
}

/** @param {Account} a */
function setPassword(a) {
  const content = [
    passwordField("password", "New password"),
    el("p.faint", {}, "This logs the account out everywhere."),
    ownWarning(a, "You must log in again."),
  ];
  return ask(`New password for ${a.name}`, content, "Set", async ({ password }, send) => {
    await send.post("/v1/password", { name: a.name, password });
    return `The password of ${a.name} was set.`;
  });
}

/** @param {Account} a */
function end(a) {
  const content = [
    el("p", {}, "Its logins, tokens and certificates are revoked at once."),
    ownWarning(a, "You will lose your access."),
  ];
  return ask(
    `Delete the account ${a.name}?`,
    content,
    "Delete",
    async (_, send) => {
      await send.remove(at(a));
      return `The account ${a.name} was deleted.`;
    },
    true);
}

/** ownPassword changes the current user's password. The user then has to log in again. */
export function ownPassword() {
  const fields = el("div.list", {},
    !may("ROLE_ADMINISTRATOR", true) &&
      passwordField("current", "Current password", { minlength: 1, autocomplete: "current-password" }),
    passwordField("password", "New password"),
    el("p.faint", {}, "Afterwards you must log in again, here and on other devices."));
  return ask("Change your password", fields, "Change", async ({ current, password }, send) => {
    try {
      await send.post("/v1/password", { current_password: current, password });
    } catch (e) {
      const mistyped = hasReason(e, "WRONG_PASSWORD");
      throw mistyped ? wrong("current", "This is not your current password. Nothing was changed.") : e;
    }
    return "Your password was changed. Log in with the new password.";
  });
}
