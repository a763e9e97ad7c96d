// Requests to the server that sent this page.

import { parse, stringify } from "./json.js";

/** The server's address. A proxy may have put it below a path. */
export const SERVER = new URL("..", location.href).href.slice(0, -1);

/** How long a request may take, so that a server that hangs becomes an error on the page. */
const TIMEOUT_S = 60;

/** @typedef {{ signal?: AbortSignal, timeoutS?: number, headers?: Record<string, string> }} Options */

/** An error of the API, with its code. */
export class ApiError extends Error {
  /** @param {string} code @param {string} message */
  constructor(code, message) {
    super(message);
    this.code = code;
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
export async function request(method, path, body, { signal, timeoutS = TIMEOUT_S, headers } = {}) {
  const timeout = AbortSignal.timeout(timeoutS * 1000);
  let response, text;
  try {
    response = await fetch(SERVER + path, {
      method,
      headers: { ...(method !== "GET" && { "content-type": "application/json" }), ...headers },
      body: body && stringify(body),
      signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
    });
    text = await response.text();
  } catch (error) {
    if (signal?.aborted) throw error;
    if (timeout.aborted) throw new ApiError("deadline_exceeded", `the server has not answered in ${timeoutS} s`);
    throw new ApiError("unavailable", "the server cannot be reached");
  }
  const isJson = response.headers.get("content-type")?.includes("json");
  if (response.ok) return text ? parse(text) : {};
  if (response.status === 401 && path !== "/v1/session") dispatchEvent(new Event("caller"));
  // A proxy may answer in its own way.
  const { code, message } = isJson ? JSON.parse(text) : { code: undefined, message: text.slice(0, 300) };
  throw new ApiError(code ?? `http_${response.status}`, message || response.statusText);
}
