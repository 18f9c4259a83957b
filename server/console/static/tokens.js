// The list of tokens and logins, and the dialogs that create and revoke them.
import { me } from "./api.js";
import { ask } from "./dialog.js";
import { el, field, person, word } from "./dom.js";
import { menu } from "./menu.js";
import { secret } from "./results.js";
import { table } from "./table.js";
import { when } from "./times.js";

/** @typedef {import("./api.js").Message} Message */

/**
 * isOwn reports whether the user acts with an account. A person's name ends with "as" and the account.
 * @param {string} account
 */
export const isOwn = (account) => me.name === account || me.name.endsWith(" as " + account);

/**
 * roleOf returns the role that a token grants now, which its account limits.
 * @param {Message} token
 */
function roleOf({ role, effective_role: effective = role, account_disabled: disabled }) {
  if (disabled) return el("span.bad", {}, "none: the account is disabled");
  const limited = effective !== role && el("span.faint", {}, ` (created as ${word(role, "ROLE_")})`);
  return [word(effective, "ROLE_"), limited];
}

/**
 * tokenTable lists tokens, client certificates and logins.
 * @param {Message[]} tokens
 */
export function tokenTable(tokens) {
  const rows = tokens.map((t) => [
    el("span.mono", {}, t.id),
    t.account,
    t.login ? el("span", {}, t.name ? "login of " : "login", person(t.name)) : t.name,
    t.join ? "" : roleOf(t),
    t.join ? "" : el("span.tight", {}, when(t.create_time)),
    el("span.tight", {}, when(t.expire_time)),
    menu(`token ${t.id}`, () => [["Revoke", () => revoke(t), true]]),
  ]);
  return table("Tokens and logins",
    ["ID", "Account", "For", "Role", "-Created", "Expires", ""],
    rows,
    "There are no tokens or logins.",
    { noun: "token" });
}

/** @param {Message} t */
function revoke(t) {
  const what = t.join ? `join token ${t.id}` : `${t.login ? "login" : "token"} ${t.id} of ${t.account}`;
  const effect = t.login
    ? "Its user must log in again."
    : "Programs or new nodes that use it are refused at once. This cannot be undone.";
  const own = "It belongs to your own account. If this browser uses it, you are logged out.";
  const content = [el("p", {}, effect), !t.join && isOwn(t.account) && el("p.warn", {}, own)];
  return ask(
    `Revoke the ${what}?`,
    content,
    "Revoke",
    async (_, send) => {
      await send.remove("/v1/tokens/" + t.id);
      return `The ${what} was revoked.`;
    },
    true);
}

/**
 * addToken creates a token for one of the accounts, and shows it once.
 * @param {Message[]} accounts
 */
export function addToken(accounts) {
  const choices = accounts
    .filter((a) => !a.disabled)
    .map((a) => el("option", { value: a.name }, `${a.name}: ${word(a.role, "ROLE_")}`));
  const fields = el("div.list", {},
    el("label", {}, "Account, whose rights the token gets",
      el("select", { name: "account", required: true }, el("option", { value: "" }, "choose one"), choices)),
    field("name", { required: true, example: "grafana" }, "For"),
    field("days", { type: "number", required: true, min: 1, max: 3650, value: 90 }, "Valid for days"));
  return ask("New token", fields, "Create", async ({ account, name, days }, send) => {
    const made = await send.post("/v1/tokens", { account, name, valid_for: `${Number(days) * 86_400}s` });
    const created =
      `The token for ${account} was created, and expires at ` + `${when(made.api_token.expire_time)}.`;
    return { words: [el("p", {}, created), secret(made.token, "Copy it now: it cannot be shown again.")] };
  });
}
