// Changes to the account of the current user.
import { get } from "./api.js";
import { word } from "./dom.js";

/** @typedef {import("./api.js").Message} Message */

/**
 * @typedef {object} Watch The state of watchUser. It is stored in the tab, so that it survives a reload.
 * @property {string} [rights] the result of rightsOf
 * @property {number} number of the newest audit record that was read
 * @property {string} [time] of that record
 * @property {string} [changed] the time of the last change to the account that has not changed the rights
 */

const key = "account";

/** forgetAccount is called before a new login, which begins with the current role of its account. */
export const forgetAccount = () => sessionStorage.removeItem(key);

/** @param {Message} user */
export const rightsOf = ({ name, role, subnets }) => JSON.stringify([name, role, subnets]);

/** @param {Message} user */
export const describeRights = ({ role, subnets }) =>
  `Your rights have changed. You now have the role ${word(role, "ROLE_")}` +
  (subnets.length ? `, restricted to ${subnets.join(", ")}.` : ".");

/**
 * recordsSince returns the audit records from a time on, newest first. Without a time, it returns the newest.
 * @type {(since: string | undefined, signal?: AbortSignal) => Promise<Message[]>}
 */
const recordsSince = async (since, signal) =>
  (await get("/v1/audit", { since, page_size: since ? null : 1, stale: true }, signal)).records;

/**
 * watchUser returns the WhoAmIResponse. It adds account_change_time if a change to the account has had no
 * effect on this login. A login never gets a higher role than it began with, and only administrators may read
 * accounts. So the audit trail is the only sign that the role may have been raised.
 * @param {Message} me the user as last reported
 * @param {AbortSignal} [signal]
 * @returns {Promise<Message>}
 */
export async function watchUser(me, signal) {
  if (me.auth_method !== "login" || me.role === "ROLE_ADMINISTRATOR") {
    return { ...(await get("/v1/whoami", {}, signal)), account_change_time: undefined };
  }
  /** @type {Watch} */
  const last = JSON.parse(sessionStorage.getItem(key) ?? "null") ?? { number: 0 };
  const records = await recordsSince(last.time, signal);
  const user = await get("/v1/whoami", {}, signal); // It comes second, so that it reflects all these records.
  const subject = "account " + user.name.split(" as ").at(-1);
  const change = records
    .filter((r) => Number(r.number) > last.number && r.subject === subject)
    .find((r) => r.method === "AccessService/UpdateAccount" && r.outcome === "granted");
  const rights = rightsOf(user);
  const same = rights === last.rights;
  const changed = same ? (change?.time ?? last.changed) : undefined;
  // The record of the new rights may have arrived between the two requests.
  const [newest = last] = same ? records : await recordsSince(undefined, signal);
  sessionStorage.setItem(key,
    JSON.stringify({ rights, number: Number(newest.number), time: newest.time, changed }));
  return { ...user, account_change_time: changed };
}
