import assert from "node:assert/strict";
import { test } from "node:test";
import { run, Sender } from "../static/action.js";
import { hasReason } from "../static/api.js";
import { keep } from "../static/refresh.js";
import { after, fakeNode, never, pass, refusal } from "./fakes.js";

/**
 * ending runs an action, and returns the words that the user gets.
 * @param {(send: Sender) => Promise<unknown>} act
 * @param {number} [cancelAt] in ms
 */
async function ending(act, cancelAt) {
  const send = new Sender();
  if (cancelAt) setTimeout(() => send.cancel(), cancelAt);
  const outcome = run(act, send);
  await pass(25_000);
  const { error } = await Promise.race([outcome, { error: new Error("no ending") }]);
  return error?.message ?? "done";
}

const change = (/** @type {Sender} */ send) => send.post("/v1/things");

test("Cancel before the change is sent sends nothing", async () => {
  const changes = fakeNode(() => after(1000));
  assert.equal(await ending(change, 500), "Cancelled. Nothing was changed.");
  assert.deepEqual(changes, []);
});

test("Cancel during a dry run keeps the real change from being sent", async () => {
  const changes = fakeNode(() => after(1000));
  const act = async (/** @type {Sender} */ send) => {
    await send.post("/v1/things?validate_only=true");
    await change(send);
  };
  assert.equal(await ending(act, 500), "Cancelled. Nothing was changed.");
  assert.deepEqual(
    changes.map((c) => c.path),
    ["/v1/things?validate_only=true"]);
});

test("Cancel after the change is sent ends with the true result", async () => {
  fakeNode(() => after(1000));
  assert.equal(await ending(change, 1500), "done");
  fakeNode(({ method }) => after(1000, method === "POST" ? refusal(400, "the address is taken") : {}));
  assert.equal(await ending(change, 1500), "the address is taken");
});

test("Cancel between two changes says that a part was made", async () => {
  const changes = fakeNode(() => after(1000));
  const words = await ending((send) => change(send).then(() => change(send)), 1500);
  assert.deepEqual([words, changes.length], ["Only a part of the change was made. Cancelled.", 1]);
});

test("a change is not sent to a node that is not responding", async () => {
  const changes = fakeNode(() => Promise.reject(new TypeError("no connection")));
  assert.match(await ending(change), /not responding, so the change was not sent/);
  assert.deepEqual(changes, []);
});

test("a lost answer is an unknown outcome", async () => {
  const broken = () => Promise.reject(new TypeError("no connection"));
  for (const lose of [broken, () => new Response("bad gateway", { status: 502 }), never]) {
    const changes = fakeNode(({ method }) => (method === "POST" ? lose() : changes.length ? broken() : {}));
    assert.match(await ending(change), /^Outcome unknown/);
  }
});

test("a refusal is recognised by its reason, whatever its words", async () => {
  for (const { message, details, want } of [
    { message: "these words are new", details: [{}, { reason: "WRONG_PASSWORD" }], want: true },
    { message: "name or password is wrong", details: [{ reason: "REFUSED" }], want: false },
    { message: "name or password is wrong", details: [], want: false },
  ]) {
    fakeNode(({ method }) => (method === "POST" ? Response.json({ message, details }, { status: 401 }) : {}));
    const outcome = run(change, new Sender());
    await pass(1000);
    const { error } = await outcome;
    assert.deepEqual([error?.message, hasReason(error, "WRONG_PASSWORD")], [message, want]);
  }
});

test("the page is renewed after an action", async () => {
  const changes = fakeNode(() => ({}));
  const left = new AbortController();
  /** @type {any} */
  const classList = { toggle() {}, remove() {} };
  let shown = 0;
  keep({ classList }, left.signal,
    async () => changes.length,
    (n) => {
      shown = n;
    },
    { every: 60_000 });
  await ending(change);
  left.abort();
  assert.equal(shown, 1);
});
