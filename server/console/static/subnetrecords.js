// The reservations outside the configuration file that are deleted with their subnet. The command line deletes the same ones.
import { all, post } from "./api.js";

/** @typedef {{number: string, record_revision: string, source: string}} Reservation A Reservation of the API. */

const atOnce = 5000; // maximum number of changes in one call

/**
 * recordsIn returns the records of a subnet, except those of a source.
 * @param {string} subnet
 * @returns {Promise<Reservation[]>}
 */
export const recordsIn = async (subnet) => (await all("/v1/reservations", "reservations", { subnet })).filter((r) => Number(r.number) && !r.source);

/**
 * deleteRecords deletes the records that still exist. The node has already deleted those that the configuration repeated.
 * @param {Reservation[]} records
 */
export async function deleteRecords(records) {
  const exists = new Set((await all("/v1/reservations", "reservations")).map((r) => r.number));
  const changes = records.filter((r) => exists.has(r.number)).map(({ number, record_revision }) => ({ reservation: { number, record_revision }, delete: true }));
  for (let first = 0; first < changes.length; first += atOnce) await post("/v1/reservations:change", { changes: changes.slice(first, first + atOnce) });
}
