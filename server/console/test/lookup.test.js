import assert from "node:assert/strict";
import { test } from "node:test";
import { canonical } from "../static/addresses.js";
import { pathOf } from "../static/api.js";
import { addressLoader, subnetLoader } from "../static/lookup.js";
import { fakeNode, pass, refusal } from "./fakes.js";

/** @typedef {import("../static/api.js").Message} Message */

const { signal } = new AbortController();

/**
 * site is a node with one subnet. It returns the subnet, and the paths that the node has received.
 * @param {{leases?: Message[], reservations?: Message[]}} data
 */
function site({ leases = [], reservations = [] } = {}) {
  const subnet = {
    prefix: "10.67.0.0/16",
    name: "A/B #1? 50%:usage",
    pools: [{ range: "10.67.1.0-10.67.1.99" }],
    exclude: ["10.67.1.50-10.67.1.59"],
  };
  /** @type {string[]} */
  const paths = [];
  fakeNode((request) => {
    const { pathname: path, searchParams } = new URL(request.path, "https://example.org");
    const search = searchParams.get("search") ?? "";
    paths.push(path);
    if (path === "/v1/suggestions") return { subnets: search.includes("::") ? [] : [subnet] };
    if (path === "/v1/subnets/" + subnet.prefix) return { subnet };
    if (path === "/v1/leases") return { leases };
    if (path === "/v1/reservations") {
      return { reservations: reservations.filter((r) => (r.address || r.prefix).includes(search)) };
    }
    const lease = leases.find((l) => path === "/v1/leases/" + l.address);
    return lease ? { lease } : refusal(404, "the node's sentence");
  });
  return { subnet, paths };
}

test("a path keeps the slash of a prefix, and no other slash", () => {
  assert.equal(pathOf("subnets", "10.67.0.0/16"), "/v1/subnets/10.67.0.0/16");
  assert.equal(pathOf("leases", "2001:db8::/56"), "/v1/leases/2001%3Adb8%3A%3A/56");
  assert.equal(pathOf("leases", "../config"), "/v1/leases/..%2Fconfig");
});

test("an address has the spelling of the node", () => {
  for (const [typed, want] of [
    ["2001:DB8:10:0::123D", "2001:db8:10::123d"],
    ["2001:db8::5/128", "2001:db8::5"],
    ["2001:0db8:6400::/48", "2001:db8:6400::/48"],
    [" 10.10.0.105/32", "10.10.0.105"],
    ["::ffff:10.10.0.105", "10.10.0.105"],
    ["10.10.0.999", ""],
    ["10.10.0", ""],
    ["10.10.0.1/x", ""],
    ["..", ""],
    ["printer", ""],
  ]) {
    assert.equal(canonical(typed), want);
  }
});

test("a subnet that was opened by name survives a new name", async () => {
  const { subnet, paths } = site();
  const load = subnetLoader(subnet.name.toLowerCase());
  await load(signal);
  subnet.name = "Annex";
  assert.equal((await load(signal)).name, "Annex");
  assert.deepEqual(paths, ["/v1/suggestions", "/v1/subnets/10.67.0.0/16", "/v1/subnets/10.67.0.0/16"]);
});

test("a missing subnet is refused with a sentence", async () => {
  site();
  await assert.rejects(subnetLoader("Nope")(signal), { message: "No subnet has the name “Nope”." });
  await assert.rejects(subnetLoader("10.9.0.0/16")(signal), { message: "the node's sentence" });
});

test("an address with a lease needs no subnet, and has no note on its exclusion", async () => {
  const { paths } = site({ leases: [{ address: "10.67.1.55" }] });
  const { exclusion } = await addressLoader("10.67.1.55")(signal);
  assert.deepEqual([exclusion, paths], [undefined, ["/v1/leases/10.67.1.55", "/v1/reservations"]]);
});

test("an address without a lease loads its subnet rarely", async () => {
  const { paths } = site();
  const load = addressLoader("10.67.1.55");
  const loads = () => paths.filter((p) => p.startsWith("/v1/subnets")).length;
  await load(signal);
  assert.deepEqual([(await load(signal)).exclusion, loads()], ["10.67.1.50-10.67.1.59", 1]);
  await pass(30_000);
  await load(signal);
  assert.equal(loads(), 2);
});

test("an excluded address is in no pool", async () => {
  site();
  const wanted = { "10.67.1.5": true, "10.67.1.55": false, "10.67.9.9": false };
  for (const [address, want] of Object.entries(wanted)) {
    assert.equal((await addressLoader(address)(signal)).inPool, want);
  }
});

test("an address has the reservation of the prefix that contains it", async () => {
  const reservations = [{ prefix: "2001:db8:6400:aa00::/56" }, { prefix: "2001:db8:6400:ab00::/56" }];
  site({ reservations });
  assert.deepEqual((await addressLoader("2001:db8:6400:ab12::1")(signal)).reservation, reservations[1]);
  assert.equal((await addressLoader("2001:db8:6400::/48")(signal)).reservation, undefined);
});

test("a prefix without a lease can contain leases", async () => {
  site({ leases: [{ address: "2001:db8:6400:ab00::/56" }] });
  assert.equal((await addressLoader("2001:db8:6400::/48")(signal)).containsLeases, true);
});
