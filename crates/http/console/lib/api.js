// Requests to the server that sent this page.

import { parse, stringify } from "./json.js";

/** The server's address. A proxy may have put it below a path. */
export const SERVER = new URL("..", location.href).href.slice(0, -1);

/** How long a request may take, so that a server that hangs becomes an error on the page. */
const TIMEOUT_S = 60;

/** How often a part of a long job is sent to a server that asks to wait. */
const TRIES_MAX = 30;

/** @typedef {{ signal?: AbortSignal, timeoutS?: number, headers?: Record<string, string> }} Options */

/** An error of the API, with its code. */
export class ApiError extends Error {
  /** @param {string} code @param {string} message @param {Response} [response] */
  constructor(code, message, response) {
    super(message);
    this.code = code;
    this.status = response?.status;
    this.retryAfterS = Number(response?.headers.get("retry-after") ?? NaN);
  }
}

/** @param {unknown} error @param {string} code */
export const hasCode = (error, code) => error instanceof ApiError && error.code === code;

/** Makes a call. @template {keyof Calls} N @param {N} name @param {Loose<Calls[N][0]>} message
 * @param {Options} [options] @returns {Promise<Calls[N][1]>} */
export const call = (name, message, options) => request("POST", `/vicinal.v1.${name.replace(".", "/")}`, message, options);

/** Asks a short path of a collection. @template {keyof Verbs} V @param {Place} place @param {V} verb
 * @param {object} body @param {Options} [options] @returns {Promise<Verbs[V]>} */
export const send = (place, verb, body, options) => request("POST", pathOf(place, verb), body, options);

/** Like `send`, but waits and asks again while the server says so. A write needs an idempotency key. @type {typeof send} */
export async function sendPatiently(place, verb, body, options) {
  for (let tries = 1; ; tries++) {
    try {
      return await send(place, verb, body, options);
    } catch (error) {
      if (!(error instanceof ApiError && error.retryAfterS >= 0) || tries === TRIES_MAX) throw error;
      await new Promise((done) => setTimeout(done, error.retryAfterS * 1000));
    }
  }
}

/** Describes a collection, with its `types` in the declared order. @param {Place} place @param {Options} [options]
 * @returns {Promise<Description>} */
export async function describe(place, options) {
  /** @type {Description} */
  const described = await request("GET", pathOf(place), undefined, options);
  const names = ["id", ...described.spec.columns.map(({ name }) => name), ...Object.keys(described.types)];
  return { ...described, types: Object.fromEntries(names.map((name) => [name, described.types[name]])) };
}

/** @param {Place} place @param {string} [verb] */
export function pathOf({ database, name }, verb) {
  const query = database === "default" ? "" : `?database=${encodeURIComponent(database)}`;
  return `/v1/collections/${encodeURIComponent(name)}${verb ? `/${verb}` : ""}${query}`;
}

/** Names a collection in a call. @param {Place} place */
export const target = ({ database, name }) => ({ database, collection: name });

/** @param {string} base64 */
export const bytesOf = (base64) => Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));

/** @param {string} method @param {string} path @param {object} [body] @param {Options} [options] */
export async function request(method, path, body, options) {
  const text = await exchange(method, path, body && stringify(body), options);
  return text ? parse(text) : {};
}

/** @param {string} path @param {AbortSignal} signal */
export const textAt = (path, signal) => exchange("GET", path, undefined, { signal });

/** The messages of a streaming call. @param {string} path @param {object} message @param {AbortSignal} signal */
export async function* lines(path, message, signal) {
  const response = await answerTo("POST", path, stringify(message), { signal });
  if (!response.ok) throw refusal(response, await response.text());
  let rest = "";
  for await (const piece of textsOf(response, signal)) {
    const whole = (rest + piece).split("\n");
    rest = whole.pop() ?? "";
    for (const line of whole.filter(Boolean).map((text) => JSON.parse(text))) {
      if (line.error) throw new ApiError(line.error.code, line.error.message);
      yield line;
    }
  }
}

/** The head of an answer, whatever its status. @param {string} method @param {string} path @param {string | undefined} body @param {Options} options */
export async function answerTo(method, path, body, { signal, headers }) {
  const all = { ...(method !== "GET" && { "content-type": "application/json" }), ...headers };
  const response = await fetch(SERVER + path, { method, headers: all, body, signal }).catch(() => lost(signal));
  if (response.status === 401 && path !== "/v1/session") dispatchEvent(new Event("caller"));
  return response;
}

/** The body of an answer, as it arrives. @param {Response} response @param {AbortSignal} signal */
export async function* textsOf(response, signal) {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  for (let read; (read = await reader?.read().catch(() => lost(signal))) && !read.done; ) yield read.value;
}

/** @param {string} method @param {string} path @param {string} [body] @param {Options} [options] */
async function exchange(method, path, body, { signal: ending, timeoutS = TIMEOUT_S, headers } = {}) {
  const timeout = AbortSignal.timeout(timeoutS * 1000);
  const signal = ending ? AbortSignal.any([ending, timeout]) : timeout;
  try {
    const response = await answerTo(method, path, body, { signal, headers });
    const text = await response.text().catch(() => lost(signal));
    if (!response.ok) throw refusal(response, text);
    return text;
  } catch (error) {
    throw timeout.aborted ? new ApiError("deadline_exceeded", `the server has not answered in ${timeoutS} s`) : error;
  }
}

/** @param {AbortSignal} [signal] @returns {never} */
function lost(signal) {
  throw signal?.aborted ? signal.reason : new ApiError("unavailable", "the server cannot be reached");
}

/** A proxy may answer in its own way. @param {Response} response @param {string} text */
function refusal(response, text) {
  const { code, message } = response.headers.get("content-type")?.includes("json") ? JSON.parse(text) : { code: undefined, message: text.slice(0, 300) };
  return new ApiError(code ?? `http_${response.status}`, message || response.statusText, response);
}
