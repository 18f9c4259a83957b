import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import { get } from "../static/api.js";
import { doubtAll, doubts, holdAll, keep, renewAll } from "../static/refresh.js";
import { after, fakeNode, never, pass, refusal } from "./fakes.js";

let left = new AbortController();
afterEach(() => left.abort());

/**
 * kept starts a part with a period of one second. The test may replace its answer.
 * @param {() => unknown} answer
 * @param {(signal: AbortSignal) => Promise<any>} load
 */
function kept(answer, load = (signal) => get("/v1/things", {}, signal)) {
  const part = { answer, grey: false, requests: 0, drawn: /** @type {number[]} */ ([]) };
  /** @type {any} */
  const classList = {
    toggle: (/** @type {string} */ _, /** @type {boolean} */ on) => {
      part.grey = on;
    },
    remove() {},
  };
  fakeNode(() => {
    part.requests++;
    return part.answer();
  });
  left = new AbortController();
  keep({ classList }, left.signal, load, ({ n }) => part.drawn.push(n), { every: 1000 });
  return part;
}

test("a page that was opened during an outage fills within one period after it", async () => {
  const part = kept(() => refusal(503, "no quorum"));
  await pass(20_000);
  assert.deepEqual(
    doubts().map((d) => [d.error.message, d.since]),
    [["no quorum", 0]]);
  part.answer = () => ({ n: 1 });
  await pass(1000);
  assert.deepEqual([part.drawn, part.grey, doubts()], [[1], false, []]);
});

test("data that cannot be renewed is grey, and has its age", async () => {
  const loaded = Date.now();
  const part = kept(() => ({ n: 1 }));
  await pass(500);
  part.answer = () => Promise.reject(new TypeError("no connection"));
  await pass(9000);
  assert.deepEqual([part.grey, doubts()[0].since], [true, loaded]);
});

test("data is grey while a request hangs, and the request is replaced in the end", async () => {
  const part = kept(() => ({ n: 1 }));
  await pass(500);
  part.answer = never;
  await pass(5000);
  assert.equal(part.grey, true);
  part.answer = () => ({ n: 2 });
  await pass(60_000);
  assert.deepEqual([part.drawn, part.grey], [[1, 2], false]);
});

test("one slow answer does not delay the next request", async () => {
  const part = kept(() => ({ n: 1 }));
  await pass(500);
  part.answer = () => after(3000, { n: 2 });
  await pass(1000);
  part.answer = () => ({ n: 3 });
  await pass(4000);
  assert.deepEqual(part.drawn, [1, 2, 3]);
});

test("a slow first answer does not delay the next request", async () => {
  const part = kept(() => after(3000, { n: 1 }));
  await pass(1000);
  part.answer = () => ({ n: 2 });
  await pass(3500);
  assert.deepEqual(part.drawn, [1, 2]);
});

test("a request that is always slow is repeated less often", async () => {
  const part = kept(() => after(1000, { n: 1 }));
  await pass(20_000);
  assert.equal(part.requests, 3);
});

test("an answer that a newer request has overtaken is not drawn", async () => {
  const answers = [after(2000, { n: 1 })];
  const part = kept(never, () => answers.pop() ?? Promise.resolve({ n: 2 }));
  renewAll();
  await pass(3000);
  assert.deepEqual(part.drawn, [2]);
});

test("a hidden tab rests, and loads when it is shown", async () => {
  const tab = { hidden: true };
  Object.assign(globalThis, { document: tab });
  const part = kept(() => ({ n: 1 }));
  await pass(30_000);
  assert.equal(part.requests, 1);
  tab.hidden = false;
  part.answer = () => after(500, { n: 2 });
  renewAll();
  assert.equal(part.grey, true);
  await pass(1000);
  assert.deepEqual([part.drawn, part.grey], [[1, 2], false]);
});

test("unchanged data is drawn once", async () => {
  const part = kept(() => ({ n: 1 }));
  await pass(3500);
  assert.deepEqual([part.requests, part.drawn], [4, [1]]);
});

test("doubtAll greys a part until its next answer", async () => {
  const part = kept(() => ({ n: 1 }));
  await pass(100);
  doubtAll(new Error("not responding"));
  assert.equal(part.grey, true);
  await pass(1000);
  assert.equal(part.grey, false);
});

test("a page that was left neither asks nor draws", async () => {
  const part = kept(never, () => after(500, { n: 1 }));
  left.abort();
  await pass(10_000);
  assert.deepEqual([part.drawn, doubts()], [[], []]);
});

test("grey data keeps its age during a hold, and is renewed after it", async () => {
  const loaded = Date.now();
  const part = kept(() => ({ n: 1 }));
  await pass(500);
  part.answer = () => refusal(503, "no quorum");
  await pass(2000);
  const { requests } = part;
  const failure = assert.rejects(holdAll(() => after(6000).then(() => Promise.reject(new Error("failed")))));
  part.answer = () => ({ n: 2 });
  await pass(5000);
  assert.deepEqual([part.grey, doubts()[0].since, part.requests], [true, loaded, requests]);
  await pass(1100);
  await failure;
  assert.deepEqual([part.grey, part.drawn], [false, [1, 2]]);
});
