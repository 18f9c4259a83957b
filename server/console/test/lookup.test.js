import assert from "node:assert/strict";
import { test } from "node:test";
import { currentText } from "../static/changedlines.js";
import { leaseAt, subnetLoader } from "../static/lookup.js";
import { fakeNode, refusal } from "./fakes.js";

/**
 * nodeWith answers the requests for the given paths, and returns the list of the paths that it has refused.
 * @param {Record<string, unknown>} answers
 */
function nodeWith(answers) {
  /** @type {string[]} */
  const refused = [];
  fakeNode(({ path }) => {
    const answer = answers[decodeURIComponent(path.split("?")[0])];
    if (!answer) refused.push(path);
    return answer ?? refusal(404, "not found");
  });
  return refused;
}

test("an address without a lease causes no refusal", async () => {
  const refused = nodeWith({ "/v1/leases": { leases: [] }, "/v1/devices": { devices: [] } });
  for (const what of ["10.67.0.9", "2001:db8::9", "2001:db8:1000::/56"]) {
    assert.deepEqual(await leaseAt(what), {});
  }
  assert.deepEqual(refused, []);
});

test("an address in a delegated prefix has the lease of the prefix", async () => {
  const lease = { address: "2001:db8:1000::/56" };
  nodeWith({
    "/v1/leases": { leases: [] },
    "/v1/devices": { devices: [{ leases: [lease] }] },
    "/v1/leases/2001:db8:1000:7::9": { lease },
  });
  assert.deepEqual(await leaseAt("2001:db8:1000:7::9"), { lease });
});

test("a cluster without a configuration causes no refusal", async () => {
  const refused = nodeWith({ "/v1/config/revisions": { revisions: [] } });
  assert.deepEqual([await currentText(), refused], ["", []]);
});

test("a deleted subnet causes no refusal, and is loaded again when it returns", async () => {
  const subnet = { prefix: "10.67.0.0/24" };
  /** @type {Record<string, unknown>} */
  const answers = {};
  const refused = nodeWith(answers);
  const load = subnetLoader(subnet.prefix);
  for (const [revision, exists] of [true, false, true].entries()) {
    answers["/v1/subnets"] = { revision: String(revision + 1), subnets: exists ? [subnet] : [] };
    answers["/v1/subnets/10.67.0.0/24"] = exists ? { subnet } : undefined;
    const got = await load().catch((e) => e.message);
    assert.deepEqual(got, exists ? subnet : "The subnet 10.67.0.0/24 is not configured.");
  }
  assert.deepEqual(refused, []);
});
