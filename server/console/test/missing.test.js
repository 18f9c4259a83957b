import assert from "node:assert/strict";
import { test } from "node:test";
import { consult, get, hasStatus } from "../static/api.js";
import { currentText } from "../static/changedlines.js";
import { fakeNode, refusal } from "./fakes.js";

/** emptyNode answers that every object is missing. It returns the paths that a browser would log. */
function emptyNode() {
  /** @type {string[]} */
  const logged = [];
  const message = "not found";
  fakeNode(({ path, headers }) => {
    if (headers.has("Port67-Missing")) {
      return { code: 5, message, details: [] };
    }
    logged.push(path);
    return refusal(404, message);
  });
  return logged;
}

test("a missing object is a refusal that the browser does not log", async () => {
  const logged = emptyNode();
  const error = await get("/v1/leases/10.67.0.9").catch((e) => e);
  assert.deepEqual([hasStatus(error, 404), error.message, logged], [true, "not found", []]);
});

test("only a GET asks for a quiet answer", async () => {
  const logged = emptyNode();
  await assert.rejects(consult("/v1/subnets:draft", {}), { status: 404 });
  assert.deepEqual(logged, ["/v1/subnets:draft"]);
});

test("a cluster without a configuration has no text", async () => {
  const logged = emptyNode();
  assert.deepEqual([await currentText("main"), logged], ["", []]);
});

test("the text needs one request", async () => {
  /** @type {string[]} */
  const paths = [];
  fakeNode(({ path }) => {
    paths.push(path);
    return { revision: { source: "subnets: []" } };
  });
  assert.deepEqual([await currentText("main"), paths], ["subnets: []", ["/v1/config?part=main"]]);
});

test("an outage does not count as a missing configuration", async () => {
  fakeNode(() => refusal(503, "no quorum"));
  await assert.rejects(currentText("main"), { status: 503 });
});

test("other answers with a code are data", async () => {
  fakeNode(() => ({ code: 5, name: "name-servers" }));
  assert.equal((await get("/v1/options")).code, 5);
});
