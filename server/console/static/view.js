// A part of a page that is built anew whenever its data has changed.
import { Refused } from "./api.js";
import { fill, problem } from "./dom.js";
import { keep } from "./refresh.js";

/**
 * showRefusal returns the handler for keep that replaces the data with a refusal such as "not found".
 * @param {Element} place
 */
export const showRefusal = (place) => (/** @type {Error} */ e) => {
  const final = e instanceof Refused && [400, 403, 404].includes(e.status);
  if (final && place.textContent !== e.message) fill(place, problem(e));
  return final;
};

/**
 * view keeps place filled with the elements that build creates from the data of load.
 * @template Data
 * @param {Element} place
 * @param {AbortSignal} left
 * @param {(signal: AbortSignal) => Promise<Data>} load
 * @param {(data: Data) => unknown} build
 * @param {import("./refresh.js").Pace} [pace]
 */
export const view = (place, left, load, build, pace) =>
  keep(place, left, load, (data) => fill(place, build(data)), { failed: showRefusal(place), ...pace });
