// API calls to the node that served this page. A cookie that scripts cannot read identifies the caller.

/**
 * me is the current user, as reported by the node.
 * @type {Record<string, any>}
 */
export const me = {};
const roles = ["ROLE_VIEWER", "ROLE_OPERATOR", "ROLE_EDITOR", "ROLE_ADMINISTRATOR"];

/** may reports whether the user has at least the given role. If whole is true, the user must also not be restricted to subnets. */
export const may = (least, whole = false) => roles.indexOf(me.role) >= roles.indexOf(least) && !(whole && me.subnets.length);

/** Refused is an error response. fields lists the invalid fields by their names in forms: hostname for reservation.hostname. */
export class Refused extends Error {
  constructor(status, answer) {
    super(answer.message || `The node answered ${status}.`);
    this.status = status;
    this.details = answer.details ?? [];
    this.fields = this.details.flatMap((d) => d.field_violations ?? []).map(({ field, description }) => ({
      field: field.startsWith("options.") ? field : field.split(".").at(-1).replace(/\[.*/, "").replaceAll("-", "_"),
      description: description.startsWith(field + ": ") ? description.slice(field.length + 2) : description }));
  }
}

/** wrong returns a Refused for a field that a form rejects before sending anything. */
export const wrong = (field, description) => new Refused(0, { message: description, details: [{ field_violations: [{ field, description }] }] });

const patience = 10_000; // ms that a node has to show that it is responding

/** readingPosts matches the paths that change nothing in the cluster, although their method is not GET. */
const readingPosts = /^\/(session|dev\/|v1\/(explain|examine|config:diff|\w+:draft))/;

/** @type {(method: string, path: string, body?: {validate_only?: boolean}) => boolean} */
const isChange = (method, path, body) => method !== "GET" && !readingPosts.test(path) && !body?.validate_only && !/[?&]validate_only=true/.test(path);

const responds = () => fetch("/icon.svg", { method: "HEAD", signal: AbortSignal.timeout(patience) }).then((answer) => answer.ok, () => false);

const notResponding = (effect = "") => new Error(`This node is not responding${effect}. Try again, or open the console of another node.`);

const unknownOutcome = () => new Refused(504, { message: "Outcome unknown: the change was sent, but no answer has arrived. Check whether the change was made before you repeat it." });

async function send(method, path, body, signal) {
  const exchange = async (headers) => {
    const answer = await fetch(path, { method, headers, body: body && JSON.stringify(body), signal });
    return { ok: answer.ok, status: answer.status, value: read(await answer.text()) };
  };
  const { ok, status, value } = await (isChange(method, path, body) ? watched(exchange) : exchange().catch(() => Promise.reject(notResponding())));
  if (ok) return value;
  throw refusal(path, status, value);
}

/**
 * watched runs the exchange of a change, and tells a change that was not sent from a lost answer (design/admin.md#lost-answers).
 * @param {(headers: Record<string, string>) => Promise<{ok: boolean, status: number, value: any}>} exchange
 */
async function watched(exchange) {
  if (!await responds()) throw notResponding(", so the change was not sent");
  let timer;
  const silence = new Promise((resolve) => {
    timer = setInterval(async () => await responds() || resolve(null), patience);
  });
  const answer = await Promise.race([exchange({ "Port67-Change": crypto.getRandomValues(new Uint32Array(4)).join("-") }).catch(() => null), silence]);
  clearInterval(timer);
  const cutOff = [502, 503, 504].includes(answer?.status) && !answer.value.details?.length; // The node's own errors have details, unlike those of a proxy.
  if (!answer || cutOff) throw unknownOutcome();
  return answer;
}

function read(text) {
  try {
    return text ? JSON.parse(text) : {};
  } catch {
    return { message: text };
  }
}

function refusal(path, status, answer) {
  if (status === 401 && path !== "/session") dispatchEvent(new Event("unauthenticated"));
  return new Refused(status, answer);
}

/** follow yields the messages of a stream until the stream ends or the page is left. It aborts if nothing arrives for silence milliseconds. */
export async function* follow(path, values, left, silence) {
  const gone = new AbortController();
  let timer;
  const resetTimer = () => {
    clearTimeout(timer);
    if (silence) timer = setTimeout(() => gone.abort(), silence);
  };
  try {
    resetTimer();
    const answer = await fetch(path + query(values), { signal: AbortSignal.any([gone.signal, left]) });
    if (!answer.ok) {
      const value = read(await answer.text());
      throw refusal(path, answer.status, value.error ?? value);
    }
    const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
    let partial = "";
    for (let piece; !(piece = await reader.read()).done;) {
      resetTimer();
      const lines = (partial + piece.value).split("\n");
      partial = lines.pop();
      for (const { result, error } of lines.filter(Boolean).map(read)) {
        if (error) throw refusal(path, 0, error);
        yield result;
      }
    }
  } finally {
    clearTimeout(timer);
    gone.abort();
  }
}

/** query builds a query string from the values that are not empty. A list repeats its parameter. */
export function query(values) {
  const parameters = new URLSearchParams(Object.entries(values).flatMap(([name, v]) => [v].flat().map((one) => [name, one])).filter(([, v]) => v !== "" && v != null));
  return parameters.size ? "?" + parameters : "";
}

export const get = (path, values = {}, /** @type {AbortSignal | undefined} */ signal = undefined) => send("GET", path + query(values), undefined, signal);

/** known gets data from the cluster. Without a quorum, it falls back to this node's own data, which may be stale. */
export const known = (path, values) => get(path, values).catch((e) => {
  if (e.status !== 503) throw e;
  return get(path, { ...values, stale: true });
});

export const post = (path, body, signal) => send("POST", path, body, signal);
export const patch = (path, body) => send("PATCH", path, body);
export const remove = (path, values = {}) => send("DELETE", path + query(values));

/** all gets every page of a list. name is the field of the response that holds the list. token, if given, selects the first page. */
export async function all(path, name, values = {}, token = "") {
  const items = [];
  let page = { next_page_token: token };
  do {
    page = await get(path, { ...values, page_size: 5000, page_token: page.next_page_token });
    items.push(...page[name]);
  } while (page.next_page_token);
  return items;
}
