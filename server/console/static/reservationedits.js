// Saves the fields of a reservation that a user has edited, and keeps what others have changed meanwhile
// (design/admin.md#concurrent-edits-in-forms).
import { get, query, Refused } from "./api.js";

/** @typedef {Record<string, any>} Reservation A Reservation of the API, or some of its fields. */
/** @typedef {import("./action.js").Sender} Sender */
/**
 * @typedef {Map<string, any>} Fields Values by field. Each label and each option is a field, such as
 *   labels.rack. A removed one is undefined.
 */

const tries = 3; // of a change that keeps losing against other changes

const readOnly = [
  "subnet",
  "number",
  "created_by",
  "create_time",
  "changed_by",
  "change_time",
  "record_revision",
  "source",
  "settings",
  "blocked",
];

/**
 * keyOf returns the API path of a reservation.
 * @param {Reservation} r
 */
export function keyOf(r) {
  const duid = r.client_id[0]?.startsWith("duid:");
  const [kind, value] = Object.entries({
    "": r.address || r.hardware[0],
    [duid ? "duid:" : "id:"]: r.client_id[0]?.replace("duid:", ""),
    "circuit-id:": r.circuit_id[0],
    "remote-id:": r.remote_id[0],
    "relay-id:": r.relay_id[0],
    "class:": r.class[0],
  }).find(([, v]) => v) ?? ["", ""];
  return "/v1/reservations/" + encodeURIComponent(kind + value);
}

/** @type {(r: Reservation) => Fields} */
const fieldsOf = ({ labels = {}, options = [], options6 = [], ...plain }) =>
  new Map([
    ...Object.entries(plain).filter(([name]) => !readOnly.includes(name)),
    ...Object.entries(labels).map(([key, value]) => /** @type {const} */ (["labels." + key, value])),
    ...[...options, ...options6].map(
      (o) => /** @type {const} */ (["options." + (o.name || o.code), o.value])),
  ]);

/** @type {(a: unknown, b: unknown) => boolean} */
const same = (a, b) => JSON.stringify(a) === JSON.stringify(b);

/**
 * editsBetween returns the fields that differ, with their values in after.
 * @type {(before: Reservation, after: Reservation) => Fields}
 */
export function editsBetween(before, after) {
  const [old, now] = [before, after].map(fieldsOf);
  return new Map(
    [...old.keys(), ...now.keys()]
      .filter((name) => !same(old.get(name), now.get(name)))
      .map((name) => [name, now.get(name)]));
}

/**
 * bodyOf returns the body of the request that makes edits to r. The API replaces all labels or all options at
 * once.
 * @type {(r: Reservation, edits: Fields) => Reservation}
 */
function bodyOf(r, edits) {
  const wanted = [...new Map([...fieldsOf(r), ...edits])];
  /** @type {(prefix: string) => [string, string][]} */
  const below = (prefix) =>
    wanted
      .filter(([name, value]) => name.startsWith(prefix) && value !== undefined)
      .map(([name, value]) => [name.slice(prefix.length), value]);
  /** @type {Reservation} */
  const whole = {
    ...Object.fromEntries(edits),
    labels: Object.fromEntries(below("labels.")),
    options: below("options.").map(([name, value]) => ({ name, value })),
  };
  return Object.fromEntries(
    [...edits.keys()].map((name) => name.split(".")[0]).map((name) => [name, whole[name]]));
}

/**
 * current returns a reservation as it is now, and the URL parameters with which a change fails if the
 * reservation changes again.
 * @param {Reservation} seen
 * @returns {Promise<{now: Reservation, guard: object}>}
 */
async function current(seen) {
  const clientOf = (/** @type {Reservation} */ r) =>
    [r.hardware, r.client_id, r.circuit_id, r.remote_id, r.relay_id, r.class].flat();
  const inFile = seen.number === "0";
  const byClient = {
    search: clientOf(seen)[0],
    subnet: inFile || !seen.address ? seen.subnet : "",
    page_size: 5000,
  };
  for (const wanted of seen.address ? [{ address: seen.address }, byClient] : [byClient]) {
    const { reservations, revision } = await get("/v1/reservations", wanted);
    const now = reservations.find(
      (/** @type {Reservation} */ r) =>
        r.number === seen.number &&
        (!inFile || (r.subnet === seen.subnet && (wanted !== byClient || same(clientOf(r), clientOf(seen))))),
    );
    if (now)
      return {
        now,
        guard: inFile ? { expected_revision: revision } : { record_revision: now.record_revision },
      };
  }
  throw new Error(
    "Somebody else has deleted or replaced this reservation in the meantime, so nothing was changed.");
}

/**
 * Conflict is the error for fields that somebody else has changed first. now is the reservation with their
 * values.
 */
export class Conflict extends Error {
  /**
   * @param {Reservation} now
   * @param {[string, unknown][]} theirs
   */
  constructor(now, theirs) {
    const words = theirs.map(
      ([name, value]) =>
        `${name.replace(/^(label|option)s\./, "the $1 ")} is now ` +
        `${String(value ?? "") ? `“${value}”` : "empty"}`);
    super(
      `${now.changed_by || "Somebody else"} has changed this reservation in the meantime: ` +
        `${words.join(", and ")}. Nothing was changed.`);
    this.now = now;
  }
}

/**
 * guarded calls send with the path and the current state of a reservation, unless a field that matters has
 * changed since the user saw it.
 * @param {Reservation} seen
 * @param {(name: string, value: unknown) => boolean} matters
 * @param {object} parameters
 * @param {(path: string, now: Reservation) => Promise<any>} send
 * @returns {Promise<any>} the answer, and in its field before the reservation that was changed
 */
async function guarded(seen, matters, parameters, send) {
  let refusal;
  let refusedGuard;
  for (let n = 0; n < tries; n++) {
    const { now, guard } = await current(seen);
    if (same(guard, refusedGuard)) break; // The refusal has another cause.
    const theirs = [...editsBetween(seen, now)].filter(([name, value]) => matters(name, value));
    if (theirs.length) throw new Conflict(now, theirs);
    try {
      return {
        ...(await send(keyOf(now) + query({ subnet: now.subnet, ...guard, ...parameters }), now)),
        before: now,
      };
    } catch (e) {
      if (!(e instanceof Refused) || e.status !== 400) throw e;
      refusal = e;
      refusedGuard = guard;
    }
  }
  throw refusal;
}

/**
 * save makes edits to the reservation that the user has seen. "The old device is gone" is also a statement
 * about the address and the client.
 * @type {(seen: Reservation, edits: Fields, parameters: Record<string, unknown>, send: Sender) =>
 *   Promise<any>}
 */
export function save(seen, edits, parameters, send) {
  const stated = parameters.old_device_gone ? ["address", "hardware", "client_id"] : [];
  return guarded(seen,
    (name, value) => (edits.has(name) ? !same(edits.get(name), value) : stated.includes(name)),
    parameters,
    (path, now) => send.patch(path, bodyOf(now, edits)));
}

/**
 * discard deletes a reservation, unless somebody has changed it since the user saw it.
 * @param {Reservation} seen
 * @param {Sender} send
 */
export const discard = (seen, send) =>
  guarded(seen,
    () => true,
    {},
    (path) => send.remove(path));
