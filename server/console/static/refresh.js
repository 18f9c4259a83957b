// The one way to keep a part of a page current. No page has a timer of its own. The console polls, because
// each request then stands alone: any node can answer it, and nothing must be resumed after an outage.
import { Unanswered } from "./api.js";

/**
 * @typedef {object} Doubt The reason why a part is not current.
 * @property {Error} error
 * @property {number} since the time of the data that the part shows, in ms; 0 if it shows none
 */

/**
 * @typedef {object} Pace All times are in ms.
 * @property {number} [every] the pause between an answer and the next request
 * @property {number} [patience] the time after which the data counts as old while a request is running
 * @property {number} [limit] the further time after which that request is replaced
 * @property {(error: Error) => boolean | void} [failed] returns true if it has replaced the data
 */

const restFactor = 10; // A part spends at most about a tenth of the time in requests.
const restMax = 30_000; // ms
const restHidden = 300_000; // ms in a hidden tab, which loads all parts when it is shown
const remembered = 3; // durations of requests. The shortest counts, so that an outage slows nothing down.

/** @type {Set<{look: () => Promise<void>, doubt: (error: Error) => void, doubted?: Doubt}>} */
const parts = new Set();

/** doubts returns the doubts about all parts, the oldest data first. */
export const doubts = () => [...parts].flatMap((p) => p.doubted ?? []).sort((a, b) => a.since - b.since);

/** renewAll loads all parts at once, because their data has probably changed. */
export function renewAll() {
  for (const part of parts) part.look();
}

/** @type {Promise<unknown> | undefined} hold settles when the parts may send requests again. */
let hold;

/**
 * holdAll aborts the requests of all parts, and delays further requests until work has ended. The parts keep
 * their data and their doubts.
 * @type {<T>(work: () => Promise<T>) => Promise<T>}
 */
export function holdAll(work) {
  const result = work().finally(() => {
    hold = undefined;
  });
  hold = result.catch(() => {}); // The caller receives the error.
  renewAll();
  return result;
}

/**
 * doubtAll greys all parts until each has loaded again.
 * @param {Error} error
 */
export function doubtAll(error) {
  for (const part of parts) part.doubt(error);
}

/**
 * keep calls load now and after each pause, until left is aborted. It calls draw with data that has changed.
 * While the data cannot be renewed, place has the class stale. keep returns a function that loads and draws
 * at once.
 * @template Data
 * @param {Pick<Element, "classList">} place
 * @param {AbortSignal} left
 * @param {(signal: AbortSignal) => Promise<Data>} load
 * @param {(data: Data) => void} draw
 * @param {Pace} [pace]
 */
export function keep(place, left, load, draw,
  { every = 3000, patience = 4000, limit = 60_000, failed } = {},
) {
  /** @type {Parameters<typeof parts.add>[0]} */
  const part = { look, doubt };
  /** @type {number[]} */
  let durations = [];
  let request = new AbortController();
  let timer = 0;
  let since = 0;
  let drawn = "";
  const usual = () => (durations.length > 1 ? Math.min(...durations) : 0);
  const pause = () => Math.max(every, Math.min(restMax, restFactor * usual()));

  /** @param {Error} [error] */
  function doubt(error) {
    if (error) drawn = ""; // failed may replace what was drawn.
    part.doubted = error && !failed?.(error) ? { error, since } : undefined;
    place.classList.toggle("stale", Boolean(part.doubted) && !left.aborted); // failed may have left the page.
  }

  function stop() {
    clearTimeout(timer);
    request.abort();
  }

  function overdue() {
    timer = setTimeout(look, limit);
    doubt(new Error("This node has not answered yet."));
  }

  async function look() {
    stop();
    if (left.aborted) return;
    request = new AbortController();
    const { signal } = request;
    const begun = Date.now();
    const slept = since > 0 && !part.doubted && begun - since > pause() + patience;
    if (slept && drawn) doubt(new Error("The browser has paused this page."));
    timer = setTimeout(overdue, patience + 2 * usual());
    try {
      if (hold) await hold;
      signal.throwIfAborted();
      const data = await load(signal);
      if (signal.aborted) return;
      durations = [...durations, Date.now() - begun].slice(-remembered);
      since = Date.now();
      const text = JSON.stringify([data]);
      if (text !== drawn) draw(data);
      drawn = text;
      doubt();
    } catch (e) {
      if (signal.aborted) return;
      doubt(e instanceof Error ? e : new Unanswered());
    }
    if (signal.aborted) return; // draw or failed has left the page, or has asked for new data.
    stop();
    const wait = part.doubted ? every : pause();
    timer = setTimeout(look, globalThis.document?.hidden ? restHidden : wait);
  }

  function renew() {
    drawn = "";
    return look();
  }

  if (left.aborted) return renew;
  parts.add(part);
  left.addEventListener("abort", () => {
    stop();
    parts.delete(part);
    place.classList.remove("stale");
  });
  look();
  return renew;
}
