import assert from "node:assert/strict";
import { env } from "node:process";
import { test } from "node:test";
import { get } from "../static/api.js";
import { relative } from "../static/dom.js";
import { replyOf } from "../static/explain.js";
import { labeled, labelsOf } from "../static/labels.js";
import { routeOf } from "../static/links.js";
import { merge } from "../static/merge.js";
import { readableKey } from "../static/relayids.js";
import { fakeNode } from "./fakes.js";

test("a merge has the changes of both texts", () => {
  for (const texts of [
    // base, mine, theirs, result
    ["a|b|c|", "A|b|c|", "a|B|c|", "A|B|c|"],
    ["a|b|c|d|e|", "A|b|c|d|E|", "a|b|d|e|", "A|b|d|E|"],
    ["a|", "a|m|", "a|t|", "a|t|m|"],
    ["- a|", "- a|  m|", "- a|- t|", "- a|  m|- t|"],
    ["a|", "a|x|", "z|a|x|", "z|a|x|"],
    ["a|b|c|", "a|m|c|", "a|t|c|d|", "a|m|c|d|"],
    ["{a: 1, b: 1}|", "{a: 2, b: 1}|", "{a: 1, b: 3}|", "{a: 2, b: 3}|"],
    ["a: 1|", "a: 2|", "a: 1 # why|", "a: 2 # why|"],
    ["a: 1|", "a: 1  # why, and how|", "a: 3|", "a: 3  # why, and how|"],
    ["a: 1|", "a: 2|", "a: 3 # why|", "a: 2 # why|"],
    ["a: 1 # old|", "a: 2 # old|", "a: 1 # new|", "a: 2 # new|"],
  ]) {
    const [base, mine, theirs, want] = texts.map((text) => text.replaceAll("|", "\n"));
    assert.equal(merge(base, mine, theirs), want);
  }
});

test("labels are parsed as people type them", () => {
  for (const [typed, want] of [
    ["a=1,b=2", "a=1, b=2"],
    ["rack=b12; owner=ada", "rack=b12, owner=ada"],
    ["a=x, left, b=", 'a="x, left", b='],
    ['a="x; b=y"', 'a="x; b=y"'],
    ['"k,=" = " \\"q\\" \\\\ ",', '"k,="=" \\"q\\" \\\\ "'],
  ]) {
    assert.equal(labelsOf({ labels: labeled(typed) }), want);
  }
  assert.throws(() => labeled("dn=ou=lab,dc=example"), /unclear where the label “dn” ends/);
});

test("a broken escape in the URL stands for itself", () => {
  assert.equal(routeOf("#/device/100%").rest, "100%");
  assert.equal(routeOf("#/subnets/10.67.0.0%2F24?pool=1").rest, "10.67.0.0/24");
});

test("times in the node's sentences are local, and times in the user's data stay", async () => {
  env.TZ = "Asia/Tokyo";
  const utc = "until 2027-01-05 21:00:07 UTC";
  const data = { note: utc, source: utc, labels: { text: utc }, mutes: [{ reason: utc }] };
  fakeNode(() => ({ advice: [utc], ...data }));
  assert.deepEqual(await get("/v1/devices"), { advice: ["until 2027-01-06 06:00:07"], ...data });
});

test("the key of a switch port is shown as text if it is readable", () => {
  for (const [key, want] of [
    ["circuit-id:4769312f302f37", "circuit-id:Gi1/0/7"],
    ["remote-id:3132", "remote-id:text:12"],
    ["circuit-id:000400010007", "circuit-id:000400010007"],
    ["id:4769312f302f37", "id:4769312f302f37"],
  ]) {
    assert.equal(readableKey(key), want);
  }
});

test("an explained reply names the delegated prefix next to the address", () => {
  const reply = { reply: "ADVERTISE", address: "2001:db8::5" };
  assert.equal(replyOf(reply), "ADVERTISE 2001:db8::5");
  assert.equal(replyOf({ ...reply, prefix: "2001:db8:1::/56" }), "ADVERTISE 2001:db8::5 and 2001:db8:1::/56");
});

test("a relative time is rounded to its nearest unit", () => {
  const wanted = { 7170: "in 2 h", 5000: "in 1 h", 3590: "in 1 h", 86000: "in 1 d", "-57": "57 s ago" };
  for (const [seconds, want] of Object.entries(wanted)) {
    assert.equal(relative(new Date(Date.now() + 1000 * Number(seconds)).toISOString()), want);
  }
});
