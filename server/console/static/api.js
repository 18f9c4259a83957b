// API calls to the node that served this page. A cookie that scripts cannot read identifies the caller.
import { withLocalTimes } from "./times.js";

/** @typedef {Record<string, any>} Message A message of the API, or some of its fields. */

/** @type {Message} me is the current user, as reported by the node. */
export const me = {};

/** @type {{status?: Message}} cluster holds the latest status that the top bar has received. */
export const cluster = {};

const roles = ["ROLE_VIEWER", "ROLE_OPERATOR", "ROLE_EDITOR", "ROLE_ADMINISTRATOR"];

/** @type {(role: string, other: string) => boolean} */
export const isBelow = (role, other) => roles.indexOf(role) < roles.indexOf(other);

/**
 * may reports whether the user has at least the given role. If whole is true, the user must also not be
 * restricted to subnets.
 * @type {(least: string, whole?: boolean) => boolean}
 */
export const may = (least, whole = false) => !isBelow(me.role, least) && !(whole && me.subnets.length);

/**
 * Refused is an error response. fields lists the invalid fields by their names in forms: hostname for
 * reservation.hostname.
 */
export class Refused extends Error {
  /**
   * @param {number} status
   * @param {Message} answer
   */
  constructor(status, answer) {
    super(answer.message || `The node answered ${status}.`);
    this.status = status;
    /** @type {Message[]} */
    this.details = answer.details ?? [];
    this.fields = this.details.flatMap((d) => d.field_violations ?? []).map(complaintOf);
  }
}

/** @param {{field: string, description: string}} violation */
function complaintOf({ field, description }) {
  const last = field
    .slice(field.lastIndexOf(".") + 1)
    .replace(/\[.*/, "")
    .replaceAll("-", "_");
  return {
    field: field.startsWith("options.") ? field : last,
    description: description.startsWith(field + ": ") ? description.slice(field.length + 2) : description,
  };
}

/**
 * @param {unknown} e
 * @param {number} status
 * @returns {e is Refused}
 */
export const hasStatus = (e, status) => e instanceof Refused && e.status === status;

/**
 * hasReason reports whether the node has refused a request for a reason, such as NO_QUORUM.
 * @type {(e: unknown, reason: string) => boolean}
 */
export const hasReason = (e, reason) => e instanceof Refused && e.details.some((d) => d.reason === reason);

/**
 * wrong returns a Refused for a field that a form rejects before sending anything.
 * @type {(field: string, description: string) => Refused}
 */
export const wrong = (field, description) =>
  new Refused(0, { message: description, details: [{ field_violations: [{ field, description }] }] });

/** Unanswered is the error of a request that has changed nothing, because the node is not responding. */
export class Unanswered extends Error {
  constructor(effect = "") {
    const problem = `This node is not responding${effect}.`;
    super(`${problem} Try again, or open the console of another node.`);
    /** problem is the message without its advice. */
    this.problem = problem;
  }
}

/**
 * missingHeader asks the node for the status 200 instead of 404, which the browser would log as an error
 * (design/admin.md#missing-objects).
 */
const missingHeader = "Port67-Missing";

/**
 * isNotFound reports whether the content of an answer is an error with the gRPC code NOT_FOUND.
 * @type {(value: any) => boolean}
 */
const isNotFound = (value) => value?.code === 5 && Array.isArray(value.details);

/**
 * exchange sends one request, and returns the status and the content of the answer.
 * @param {string} method
 * @param {string} path
 * @param {Message | undefined} body
 * @param {RequestInit} more
 */
export async function exchange(method, path, body, more) {
  const answer = await fetch(path, { method, body: body && JSON.stringify(body), ...more });
  const value = withLocalTimes(await answer.text(), parse);
  if (method === "GET" && answer.status === 200 && isNotFound(value)) {
    return { ok: false, status: 404, value };
  }
  return { ok: answer.ok, status: answer.status, value };
}

/**
 * read sends a request that changes no data of the cluster, so signal may abort it at any time.
 * @type {(method: string, path: string, body?: Message, signal?: AbortSignal) => Promise<any>}
 */
export async function read(method, path, body, signal) {
  const headers = method === "GET" ? { [missingHeader]: "quiet" } : undefined;
  const { ok, status, value } = await exchange(method, path, body, { signal, headers }).catch(() => {
    signal?.throwIfAborted();
    throw new Unanswered();
  });
  if (!ok) throw new Refused(status, value);
  return value;
}

/** @type {(text: string) => any} */
function parse(text) {
  try {
    return text ? JSON.parse(text) : {};
  } catch {
    return { message: text };
  }
}

/**
 * follow yields the messages of a stream until the stream ends or left is aborted. It aborts if nothing
 * arrives for silence milliseconds.
 * @param {string} path
 * @param {Message} values
 * @param {AbortSignal} left
 * @returns {AsyncGenerator<Message>}
 */
export async function* follow(path, values, left, silence = 0) {
  const gone = new AbortController();
  let timer = 0;
  const resetTimer = () => {
    clearTimeout(timer);
    if (silence) timer = setTimeout(() => gone.abort(), silence);
  };
  try {
    resetTimer();
    const answer = await fetch(path + query(values), { signal: AbortSignal.any([gone.signal, left]) });
    if (!answer.ok || !answer.body) {
      const value = parse(await answer.text());
      throw new Refused(answer.status, value.error ?? value);
    }
    const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
    let partial = "";
    for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
      resetTimer();
      const lines = (partial + piece.value).split("\n");
      partial = lines.pop() ?? "";
      for (const { result, error } of lines.filter(Boolean).map(parse)) {
        if (error) throw new Refused(0, error);
        yield result;
      }
    }
  } catch (e) {
    throw e instanceof Refused ? e : new Unanswered();
  } finally {
    clearTimeout(timer);
    gone.abort();
  }
}

/**
 * query builds a query string from the values that are not empty. A list repeats its parameter.
 * @param {Message} values
 */
export function query(values) {
  const pairs = Object.entries(values).flatMap(([name, v]) => [v].flat().map((one) => [name, one]));
  const parameters = new URLSearchParams(pairs.filter(([, v]) => v !== "" && v != null));
  return parameters.size ? "?" + parameters : "";
}

/**
 * pathOf returns the path of a lease or a subnet. The slash of a prefix stays as it is, because some proxies
 * refuse %2F.
 * @type {(collection: "leases" | "subnets", key: string) => string}
 */
export const pathOf = (collection, key) =>
  `/v1/${collection}/${encodeURIComponent(key).replace(/%2F(?=\d+$)/, "/")}`;

/** @type {(path: string, values?: Message, signal?: AbortSignal) => Promise<any>} */
export const get = (path, values = {}, signal) => read("GET", path + query(values), undefined, signal);

/**
 * consult calls a method that needs a body but changes nothing. Changes need the Sender of an action.
 * @type {(path: string, body?: Message, signal?: AbortSignal) => Promise<any>}
 */
export const consult = (path, body, signal) => read("POST", path, body, signal);

/**
 * known gets data from the cluster. Without a quorum, it gets this node's own data, which may be stale.
 * @type {typeof get}
 */
export const known = (path, values, signal) =>
  get(path, { ...values, stale: cluster.status?.has_quorum === false || null }, signal);

/**
 * orEmpty returns the answer to a request, or an empty message if the object does not exist.
 * @type {(request: Promise<Message>) => Promise<Message>}
 */
export const orEmpty = (request) => request.catch((e) => (hasStatus(e, 404) ? {} : Promise.reject(e)));

/**
 * all gets every page of a list. name is the field of the response that holds the list.
 * @type {(path: string, name: string, values?: Message, signal?: AbortSignal) => Promise<any[]>}
 */
export async function all(path, name, values = {}, signal) {
  const items = [];
  let token = values.page_token;
  do {
    const page = await get(path, { ...values, page_size: 5000, page_token: token }, signal);
    items.push(...page[name]);
    token = page.next_page_token;
  } while (token);
  return items;
}
