// One request to one address: its time limit, its answer, and what its failure means.

import {
  type Circumstances,
  type Code,
  canceled,
  reasonOf,
  reported,
  VicinalError,
} from "./errors.js";

/** The server is told the timeout, and has this long to say why it was missed. */
const GRACE_MS = 250;

/** How much of a foreign answer an error quotes. */
const QUOTED_CHARACTERS = 200;

/** What the statuses of a proxy mean. */
const FOREIGN_CODES: Record<number, Code> = {
  401: "unauthenticated",
  403: "permission_denied",
  404: "unimplemented",
  413: "resource_exhausted",
  429: "resource_exhausted",
  502: "unavailable",
  503: "unavailable",
  504: "unavailable",
};

export class Attempt {
  readonly #address: string;
  readonly #timeoutMs: number;
  readonly #signal: AbortSignal | undefined;
  readonly #controller = new AbortController();
  readonly #abort = () => this.#controller.abort();
  readonly #timer: ReturnType<typeof setTimeout> | undefined;
  #known: Circumstances = {};

  /** The clock runs from here to `end`. */
  constructor(address: string, timeoutMs: number, signal: AbortSignal | undefined) {
    this.#address = address;
    this.#timeoutMs = timeoutMs;
    this.#signal = signal;
    this.#timer = timeoutMs < Infinity ? setTimeout(this.#abort, timeoutMs + GRACE_MS) : undefined;
    signal?.addEventListener("abort", this.#abort);
    if (signal?.aborted) this.#abort();
  }

  /** Sends the request, and returns an answer of success whose body is not read yet. */
  async send(run: (signal: AbortSignal) => Promise<Response>): Promise<Response> {
    const response = await this.#guard(() => run(this.#controller.signal));
    this.#known = {
      status: response.status,
      requestId: response.headers.get("x-request-id") ?? undefined,
      retryAfterMs: delayOf(response.headers.get("retry-after")),
    };
    if (response.ok) return response;
    const text = await this.text(response);
    throw reported(parsedOrNothing(text), this.#known) ?? this.#foreign(text);
  }

  text(response: Response): Promise<string> {
    return this.#guard(() => response.text());
  }

  /** Reads an answer, or a line of one, which is always an object. */
  parse(text: string): object {
    const found = parsedOrNothing(text);
    if (typeof found !== "object" || found === null) throw this.#foreign(text);
    const failure = "error" in found && reported(found.error, this.#known);
    if (failure) throw failure;
    return found;
  }

  /** Yields the lines of an answer. A last line without its end is an error. */
  async *lines(response: Response): AsyncGenerator<string, void> {
    const reader = response.body?.getReader();
    const decoder = new TextDecoder();
    let begun = "";
    while (reader) {
      const { done, value } = await this.#guard(() => reader.read());
      if (done) break;
      const pieces = decoder.decode(value, { stream: true }).split("\n");
      pieces[0] = begun + pieces[0];
      begun = pieces.pop() ?? "";
      for (const line of pieces) {
        if (this.#signal?.aborted) throw canceled(this.#signal);
        if (line.trim()) yield line;
      }
    }
    if (begun.trim()) throw this.brokenOff("within a line");
  }

  brokenOff(where: string): VicinalError {
    const message = `the answer of ${this.#address} broke off ${where}`;
    return new VicinalError("unavailable", message, { ...this.#known, mayBeApplied: true });
  }

  /** Stops the clock, and closes an answer that was not read to its end. */
  end(): void {
    clearTimeout(this.#timer);
    this.#signal?.removeEventListener("abort", this.#abort);
    this.#abort();
  }

  async #guard<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (cause) {
      if (this.#signal?.aborted) throw canceled(this.#signal);
      const known = { ...this.#known, cause };
      if (this.#controller.signal.aborted) {
        const message = `${this.#address} did not answer within ${this.#timeoutMs} ms`;
        throw new VicinalError("deadline_exceeded", message, known);
      }
      const what = known.status ? "lost the connection to" : "no answer from";
      const message = `${what} ${this.#address}: ${reasonOf(cause)}${hintFor(cause)}`;
      throw new VicinalError("unavailable", message, known);
    }
  }

  #foreign(text: string): VicinalError {
    const status = this.#known.status ?? 0;
    // Browsers give a redirect the status 0.
    const said =
      status === 0 || (status >= 300 && status < 400)
        ? "redirects, which is not followed; give the final address"
        : `answered ${status}, but not as Vicinal does: ${text.slice(0, QUOTED_CHARACTERS).trim()}`;
    const code = FOREIGN_CODES[status] ?? "unknown";
    // A proxy may have passed the request on, unless it redirects or refuses it.
    const mayBeApplied = status >= 500 || (status >= 200 && status < 300);
    return new VicinalError(code, `${this.#address} ${said}`, { ...this.#known, mayBeApplied });
  }
}

/** Whether a request cannot have arrived. Browsers do not tell. */
export function wasNeverSent(error: VicinalError): boolean {
  return /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT)$/.test(codeOf(error.cause));
}

/** Node's name for the cause of a failed `fetch`. */
function codeOf(thrown: unknown): string {
  return String((thrown as { cause?: { code?: unknown } } | undefined)?.cause?.code);
}

function hintFor(thrown: unknown): string {
  if (codeOf(thrown).startsWith("HPE_")) {
    return "; this may be the gRPC port, so give that of `http.address`, by default 7879";
  }
  return "location" in globalThis && thrown instanceof TypeError && !thrown.cause
    ? "; if the server runs, its `http.origins` must name this page's origin"
    : "";
}

function parsedOrNothing(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** `Retry-After` holds seconds, or from a proxy perhaps a date. */
function delayOf(header: string | null): number | undefined {
  if (header === null) return undefined;
  const ms = /^\d+(\.\d+)?$/.test(header) ? Number(header) * 1000 : Date.parse(header) - Date.now();
  return Number.isNaN(ms) ? undefined : Math.max(ms, 0);
}
