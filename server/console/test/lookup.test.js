import assert from "node:assert/strict";
import { test } from "node:test";
import { isPrefix } from "../static/addresses.js";
import { pathOf } from "../static/api.js";
import { subnetLoader } from "../static/lookup.js";
import { fakeNode, refusal } from "./fakes.js";

const { signal } = new AbortController();

/** site is a node with one subnet. It returns the subnet, and the paths that the node has received. */
function site() {
  const subnet = { prefix: "10.67.0.0/16", name: "A/B #1? 50%:usage" };
  /** @type {string[]} */
  const paths = [];
  fakeNode((request) => {
    const { pathname: path } = new URL(request.path, "https://example.org");
    paths.push(path);
    if (path === "/v1/suggestions") return { subnets: [subnet] };
    return path === "/v1/subnets/" + subnet.prefix ? { subnet } : refusal(404, "the node's sentence");
  });
  return { subnet, paths };
}

test("a path keeps the slash of a prefix, and no other slash", () => {
  assert.equal(pathOf("subnets", "10.67.0.0/16"), "/v1/subnets/10.67.0.0/16");
  assert.equal(pathOf("leases", "2001:db8::/56"), "/v1/leases/2001%3Adb8%3A%3A/56");
  assert.equal(pathOf("leases", "../config"), "/v1/leases/..%2Fconfig");
});

test("a name with a slash is no prefix", () => {
  const texts = ["10.67.0.0/16", " 2001:DB8::/48", "::/0", "a/1", "2/3", "Room 1.2/3", "10.67.0.1"];
  assert.deepEqual(texts.filter(isPrefix), texts.slice(0, 3));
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
