// A fake clock and a fake node for every test of the file that imports this module.
import { afterEach, beforeEach, mock } from "node:test";
import { setImmediate } from "node:timers/promises";

/** @typedef {{method: string, path: string, body?: any}} Request */
/**
 * @typedef {(request: Request & {headers: Headers}) => unknown} Answerer
 *   returns a Response, or the content of an answer
 */

beforeEach(() => mock.timers.enable({ apis: ["setTimeout", "setInterval", "Date"], now: 1_000_000 }));
afterEach(() => mock.timers.reset());

/**
 * pass advances the clock, and lets promises settle on the way.
 * @param {number} ms
 */
export async function pass(ms) {
  const step = 100;
  await settle();
  for (let passed = 0; passed < ms; passed += step) {
    mock.timers.tick(step);
    await settle();
  }
}

async function settle() {
  for (let i = 0; i < 3; i++) await setImmediate(); // Reading a Response takes several turns.
}

/** @type {<T>(ms: number, value?: T) => Promise<T | undefined>} */
export const after = (ms, value) =>
  new Promise((resolve) => {
    setTimeout(() => resolve(value), ms);
  });

export const never = () => new Promise(() => {});

/** @type {(status: number, message: string) => Response} */
export const refusal = (status, message) => Response.json({ message, details: [{}] }, { status });

/**
 * fakeNode replaces fetch, and returns the list of the requests that are neither GET nor HEAD.
 * @param {Answerer} answer
 */
export function fakeNode(answer) {
  /** @type {Request[]} */
  const changes = [];
  globalThis.fetch = async (path, { method = "GET", body, signal, headers } = {}) => {
    signal?.throwIfAborted();
    const request = { method, path: String(path), body: body && JSON.parse(String(body)) };
    if (!["GET", "HEAD"].includes(method)) changes.push(request);
    const aborted = new Promise((_, reject) =>
      signal?.addEventListener("abort", () => reject(signal.reason)));
    const content = await Promise.race([answer({ ...request, headers: new Headers(headers) }), aborted]);
    return content instanceof Response ? content : Response.json(content ?? {});
  };
  return changes;
}
