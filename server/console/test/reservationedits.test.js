import assert from "node:assert/strict";
import { test } from "node:test";
import { Sender } from "../static/action.js";
import { discard, editsBetween, save } from "../static/reservationedits.js";
import { fakeNode } from "./fakes.js";

const seen = {
  address: "10.67.0.9",
  subnet: "10.67.0.0/24",
  number: "7",
  record_revision: "1",
  hardware: ["02:67:00:00:00:09"],
  client_id: [],
  circuit_id: [],
  remote_id: [],
  relay_id: [],
  class: [],
  name: "Plotter",
  labels: { rack: "b12", owner: "ada" },
  options: [{ name: "ntp-servers", value: "10.67.0.1" }],
};

/** @param {object} theirs the fields that somebody else has changed */
const nodeWith = (theirs) =>
  fakeNode(() => ({ reservations: [{ ...seen, ...theirs, record_revision: "2" }] }));

/** @param {object} mine */
const edit = (mine) => save(seen, editsBetween(seen, { ...seen, ...mine }), {}, new Sender());

test("a change of one label keeps the other labels, including one that a colleague has added", async () => {
  const changes = nodeWith({ labels: { ...seen.labels, room: "4" } });
  await edit({ labels: { rack: "c1", owner: "ada" } });
  assert.deepEqual(
    changes.map((c) => c.body),
    [{ labels: { rack: "c1", owner: "ada", room: "4" } }]);
  assert.match(changes[0].path, /record_revision=2/);
});

test("a removed label is removed alone", async () => {
  const changes = nodeWith({});
  await edit({ labels: { owner: "ada" } });
  assert.deepEqual(changes[0].body, { labels: { owner: "ada" } });
});

test("a new option keeps the other options", async () => {
  const changes = nodeWith({});
  const options = [...seen.options, { name: "domain-name", value: "example.org" }];
  await edit({ options });
  assert.deepEqual(changes[0].body, { options });
});

test("a field that a colleague has changed is neither overwritten nor deleted", async () => {
  const changes = nodeWith({ name: "Scanner" });
  await assert.rejects(edit({ name: "Copier" }), /name is now “Scanner”/);
  await assert.rejects(discard(seen, new Sender()), /name is now “Scanner”/);
  assert.deepEqual(changes, []);
});
