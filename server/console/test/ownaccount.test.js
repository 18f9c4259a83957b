import assert from "node:assert/strict";
import { test } from "node:test";
import { watchUser } from "../static/ownaccount.js";
import { fakeNode } from "./fakes.js";

test("only a change of the own account that leaves the login's rights unchanged is noted", async () => {
  const me = { name: "ada@example.org as staff", role: "ROLE_OPERATOR", subnets: [], auth_method: "login" };
  /** @type {object[]} */
  const records = [];
  fakeNode(({ path }) => (path === "/v1/whoami" ? me : { records }));
  for (const [time, account, role, want] of [
    ["before the login", "staff", "ROLE_OPERATOR"],
    ["another account", "bob", "ROLE_OPERATOR"],
    ["raised", "staff", "ROLE_OPERATOR", "raised"],
    ["another account again", "bob", "ROLE_OPERATOR", "raised"],
    ["lowered", "staff", "ROLE_VIEWER"],
    ["another account at last", "bob", "ROLE_VIEWER"],
  ]) {
    const record = { method: "AccessService/UpdateAccount", outcome: "granted", time };
    records.unshift({ ...record, number: String(records.length + 1), subject: "account " + account });
    me.role = role;
    assert.equal((await watchUser(me)).account_change_time, want, time);
  }
});
