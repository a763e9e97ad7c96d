// Requests with retries, over several addresses.

import { Attempt, wasNeverSent } from "./attempt.js";
import { canceled, DOUBT, invalid, reasonOf, VicinalError } from "./errors.js";
import { stringify } from "./json.js";
import {
  type Address,
  authorization,
  type CallOptions,
  type ConnectOptions,
  checked,
  checkKeys,
  checkTimeout,
  extraHeaders,
} from "./settings.js";

/** Five retries then take about three seconds, which is as long as a restart or an election. */
const FIRST_WAIT_MS = 100;
const WAIT_MS_MAX = 2000;

/** An overloaded server gets so many retries, and then one for so many answered calls. */
const RETRIES_IN_A_ROW = 100;
const CALLS_PER_RETRY = 10;

/** Ends the error of a write whose earlier attempt may be applied, unless the server says so. */
const DOUBT_NOTE = "an attempt of this write may have been applied";

/** A longer `Retry-After` is reported, also if the call has no time limit. */
const RETRY_AFTER_MS_MAX = 3_600_000;

/**
 * What a second arrival of a request does. A `write` has an `Idempotency-Key`, so it does nothing.
 * An `action` would happen again.
 */
export type Effect = "read" | "write" | "action";

export interface Request {
  method: string;
  path: string;
  body?: unknown;
  effect: Effect;
  /** Whether it may take as long as it needs, unless its own options say otherwise. */
  isLong?: boolean;
}

/** An answer, or a line of one. */
export interface Answer {
  value: object;
  text: string;
}

/** The lines of an answer that has begun. */
export interface Lines extends AsyncIterable<Answer> {
  /** The error for an end that came too early. */
  brokenOff(where: string): VicinalError;
}

export class Transport {
  readonly addresses: readonly string[];
  readonly #options: ConnectOptions;
  readonly #headers: Record<string, string>;
  /** The address that is used until it fails. */
  #current = 0;
  /** The answered calls that past retries still have to be paid with. */
  #retryCalls = 0;

  constructor(address: Address, options: ConnectOptions) {
    this.addresses = checked(address, options);
    this.#options = { ...options };
    this.#headers = extraHeaders(options);
  }

  get address(): string {
    return this.addresses[this.#current] as string;
  }

  unary(request: Request, options: CallOptions): Promise<Answer> {
    return this.#repeat(request, options, async (attempt, response) => {
      const text = await attempt.text(response);
      attempt.end();
      return { value: attempt.parse(text), text };
    });
  }

  /** Repeats a request until its first line has come. The caller must iterate over the lines. */
  stream(request: Request, options: CallOptions): Promise<Lines> {
    return this.#repeat(request, options, async (attempt, response) => {
      const lines = attempt.lines(response);
      const { value: text } = await lines.next();
      if (text === undefined) throw attempt.brokenOff("before its first line");
      const first = { value: attempt.parse(text), text };
      return {
        brokenOff: (where) => attempt.brokenOff(where),
        async *[Symbol.asyncIterator]() {
          try {
            yield first;
            for await (const text of lines) yield { value: attempt.parse(text), text };
          } finally {
            attempt.end();
          }
        },
      };
    });
  }

  /** A round tries each address once. `read` must end the attempt if it succeeds. */
  async #repeat<T>(
    request: Request,
    options: CallOptions,
    read: (attempt: Attempt, response: Response) => Promise<T>,
  ): Promise<T> {
    checkKeys(options, ["signal", "timeoutMs", "traceparent"]);
    const { retries = 5, timeoutMs: usualMs = 30_000, fetch: send = fetch } = this.#options;
    const { signal, timeoutMs = request.isLong ? Infinity : usualMs } = options;
    checkTimeout(timeoutMs);
    const body = request.body === undefined ? null : stringify(request.body);
    const fixed = headersOf(request, timeoutMs, options.traceparent);
    const count = this.addresses.length;
    let [place, lateCount, isInDoubt] = [this.#current, 0, false];
    for (let [round, tried] = [0, 0]; ;) {
      if (signal?.aborted) throw Object.assign(canceled(signal), { mayBeApplied: isInDoubt });
      const address = this.addresses[place] as string;
      const credentials = await this.#credentials().catch((error: VicinalError) => {
        throw Object.assign(error, { mayBeApplied: isInDoubt });
      });
      const headers = { ...this.#headers, ...fixed, ...credentials };
      const init = { method: request.method, headers, body, redirect: "manual" } as const;
      const attempt = new Attempt(address, timeoutMs, signal);
      try {
        const run = (signal: AbortSignal) => send(address + request.path, { ...init, signal });
        const result = await read(attempt, await attempt.send(run));
        this.#current = place;
        this.#retryCalls = Math.max(this.#retryCalls - 1, 0);
        return result;
      } catch (error) {
        attempt.end();
        if (!(error instanceof VicinalError)) throw error;
        const needsNote = isInDoubt && request.effect === "write" && !DOUBT.test(error.message);
        if (needsNote) error.message += `; ${DOUBT_NOTE}`;
        isInDoubt ||= mayBeApplied(error);
        error.mayBeApplied = isInDoubt;
        // The server has tried its model as often as is of use.
        if (isOfModel(error) && error.retryAfterMs === undefined) throw error;
        if (isOfModel(error) && isBusy(error) && request.effect !== "read" && retries > 0) {
          const ms = waitMs(0, error.retryAfterMs ?? 0);
          this.#options.onModelWait?.(ms, error.message);
          await sleep(ms, signal);
          continue;
        }
        const isSilent = error.code === "deadline_exceeded" && error.cause !== undefined;
        const isAway = error.code === "unavailable" || isSilent;
        if (isAway) {
          if (this.#current === place) this.#current = (place + 1) % count;
          place = (place + 1) % count;
        }
        if (!(isAway ? isSafeToRepeat(request, error) : isBusy(error))) throw error;
        if (isSilent && ++lateCount >= count) throw error;
        if (isAway && ++tried < count) continue;
        const askedMs = error.retryAfterMs ?? 0;
        if (round >= retries || askedMs > Math.min(timeoutMs, RETRY_AFTER_MS_MAX)) throw error;
        if (!this.#mayRetry(error)) throw error;
        await sleep(waitMs(round, askedMs), signal);
        [round, tried] = [round + 1, 0];
      }
    }
  }

  /** Retries would only add to the load of an overloaded server, so answers must earn them. */
  #mayRetry(error: VicinalError): boolean {
    if (!isBusy(error) || error.reason !== "OVERLOADED") return true;
    if (this.#retryCalls + CALLS_PER_RETRY > RETRIES_IN_A_ROW * CALLS_PER_RETRY) return false;
    this.#retryCalls += CALLS_PER_RETRY;
    return true;
  }

  async #credentials(): Promise<{ authorization?: string }> {
    try {
      const header = await authorization(this.#options);
      return header === undefined ? {} : { authorization: header };
    } catch (cause) {
      if (cause instanceof VicinalError) throw cause;
      const message = `the function \`key\` failed: ${reasonOf(cause)}`;
      throw new VicinalError("unauthenticated", message, { cause });
    }
  }
}

function headersOf(request: Request, timeoutMs: number, traceparent: string | undefined) {
  const headers: Record<string, string> = { "content-type": "application/json" };
  if (timeoutMs < Infinity) headers["connect-timeout-ms"] = String(Math.ceil(timeoutMs));
  if (request.effect === "write") {
    // `randomUUID` is missing on pages that came without TLS.
    const words = crypto.getRandomValues(new Uint32Array(4));
    headers["idempotency-key"] = Array.from(words, (word) => word.toString(16)).join("-");
  }
  if (traceparent !== undefined) {
    if (!/^[\da-f]{2}-[\da-f]{32}-[\da-f]{16}-[\da-f]{2}[!-~]*$/.test(traceparent)) {
      throw invalid(`"${traceparent}" is no \`traceparent\`; give 00-TRACE-SPAN-FLAGS in hex`);
    }
    headers.traceparent = traceparent;
  }
  return headers;
}

function isSafeToRepeat(request: Request, error: VicinalError): boolean {
  return request.effect !== "action" || wasNeverSent(error);
}

/** An answer says so. An attempt without one may be applied if it was sent. */
function mayBeApplied(error: VicinalError): boolean {
  if (error.cause !== undefined) return !wasNeverSent(error);
  return error.mayBeApplied;
}

function isOfModel(error: VicinalError): boolean {
  return error.reason === "MODEL_FAILED";
}

/** Whether the server has reached a limit, and said when to come back. */
function isBusy(error: VicinalError): boolean {
  return error.code === "resource_exhausted" && error.retryAfterMs !== undefined;
}

/** The jitter keeps clients that failed together from coming back together. */
function waitMs(round: number, askedMs: number): number {
  const jitter = Math.random();
  const ownMs = Math.min(FIRST_WAIT_MS * 2 ** round, WAIT_MS_MAX) * (0.5 + jitter / 2);
  return Math.max(ownMs, askedMs * (1 + jitter / 4));
}

/** Ends early if the signal is given. */
function sleep(ms: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const wake = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", wake);
      resolve();
    };
    const timer = setTimeout(wake, signal?.aborted ? 0 : ms);
    signal?.addEventListener("abort", wake);
  });
}
