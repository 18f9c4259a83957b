import assert from "node:assert/strict";
import { test } from "node:test";
import { renewed } from "../static/rebase.js";
import { fakeNode } from "./fakes.js";

/** @type {any} */
const outdated = { revision: "1", changes: [{ path: "a" }] };

test("an overtaken change is compared once before the merge, and once after it", async () => {
  const asked = fakeNode(({ method, path }) =>
    method === "POST"
      ? { revision: "2", changes: [{ path: "a" }] }
      : { revision: { source: path.endsWith("=1") ? "a: 1\nb: 1\n" : "a: 1\nb: 2\n" } });
  const fresh = await renewed({ request: { source: "a: 2\nb: 1\n" }, diff: outdated });
  assert.equal(fresh?.request?.source, "a: 2\nb: 2\n");
  assert.deepEqual(
    asked.map((a) => a.body.source),
    ["a: 2\nb: 1\n", "a: 2\nb: 2\n"]);
});

test("an overtaken rollback is compared once", async () => {
  const asked = fakeNode(() => ({ revision: "2", changes: [{ path: "a" }] }));
  const fresh = await renewed({ request: { rollback_revision: "1" }, diff: outdated });
  assert.deepEqual([fresh?.diff?.revision, asked.length], ["2", 1]);
});

test("a change that the configuration already contains is not renewed", async () => {
  fakeNode(() => ({ revision: "2", changes: [] }));
  assert.equal(await renewed({ request: { source: "a: 2\n" }, diff: outdated }), undefined);
});
