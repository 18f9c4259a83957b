// The one way to run an action. Only its Sender can send a change, so no form can forget Cancel. A change
// that was sent is never aborted, because the node may have made it.
import { exchange, query, read, Refused, Unanswered } from "./api.js";
import { renewAll } from "./refresh.js";

/** @typedef {import("./api.js").Message} Message */

const patience = 10_000; // ms that a node has to show that it is responding

/** @param {AbortSignal[]} signals */
function responds(...signals) {
  const signal = AbortSignal.any([...signals, AbortSignal.timeout(patience)]);
  return fetch("/icon.svg", { method: "HEAD", signal }).then(
    (answer) => answer.ok,
    () => false);
}

const unknownOutcome = () =>
  new Refused(504, {
    message:
      "Outcome unknown: the change was sent, but no answer has arrived. " +
      "Check whether the change was made before you repeat it.",
  });

/**
 * deliver sends a change, and waits for its answer as long as the node is responding
 * (design/admin.md#lost-answers).
 * @type {(method: string, path: string, body?: Message) => Promise<any>}
 */
async function deliver(method, path, body) {
  const headers = { "Port67-Change": crypto.getRandomValues(new Uint32Array(4)).join("-") };
  let timer = 0;
  /** @type {Promise<null>} */
  const silence = new Promise((resolve) => {
    timer = setInterval(async () => (await responds()) || resolve(null), patience);
  });
  const answer = await Promise.race([exchange(method, path, body, { headers }).catch(() => null), silence]);
  clearInterval(timer);
  if (!answer) throw unknownOutcome();
  if (answer.ok) return answer.value;
  // The node's own errors have details, unlike those of a proxy.
  const cutOff = [502, 503, 504].includes(answer.status) && !answer.value.details?.length;
  throw cutOff ? unknownOutcome() : new Refused(answer.status, answer.value);
}

/** Sender sends the requests of one action. After cancel it sends nothing more. */
export class Sender {
  #stop = new AbortController();
  /** signal is aborted by cancel. The action passes it to its reads. */
  signal = this.#stop.signal;
  /** waiting is true while a change has been sent, and its answer has not arrived. */
  waiting = false;
  /** made counts the changes that the node has confirmed. */
  made = 0;

  cancel() {
    this.#stop.abort();
  }

  /** @type {(path: string, body?: Message) => Promise<any>} */
  post = (path, body = {}) => this.#send("POST", path, body);

  /** @type {(path: string, body: Message) => Promise<any>} */
  patch = (path, body) => this.#send("PATCH", path, body);

  /** @type {(path: string, values?: Message) => Promise<any>} */
  remove = (path, values = {}) => this.#send("DELETE", path + query(values));

  /**
   * @param {string} method
   * @param {string} path
   * @param {Message} [body]
   */
  async #send(method, path, body) {
    this.signal.throwIfAborted();
    const dry = body?.validate_only || /[?&]validate_only=true/.test(path);
    if (dry) return read(method, path, body, this.signal);
    const responding = await responds(this.signal);
    this.signal.throwIfAborted();
    if (!responding) throw new Unanswered(", so the change was not sent");
    this.waiting = true;
    try {
      const answer = await deliver(method, path, body);
      this.made++;
      return answer;
    } finally {
      this.waiting = false;
    }
  }
}

/**
 * run calls act, and returns its value or the error that the user must see. It then renews the page, because
 * even a refusal may show that the page is outdated.
 * @template Value
 * @param {(send: Sender) => Promise<Value> | Value} act
 * @param {Sender} send
 * @returns {Promise<{value?: Value, error?: Error, cancelled?: boolean}>}
 */
export async function run(act, send) {
  try {
    return { value: await act(send) };
  } catch (e) {
    const cancelled = send.signal.aborted && e === send.signal.reason;
    const error = cancelled ? new Error("Cancelled.") : /** @type {Error} */ (e);
    if (send.made) return { error: new Error(`Only a part of the change was made. ${error.message}`) };
    return cancelled ? { error: new Error("Cancelled. Nothing was changed."), cancelled } : { error };
  } finally {
    renewAll();
  }
}
