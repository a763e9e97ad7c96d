// What a failed call throws.

/** The server's codes. `canceled` follows an `AbortSignal`, and `unknown` a failure of your iterator. */
export type Code = (typeof CODES)[number];

const CODES = [
  "canceled",
  "unknown",
  "invalid_argument",
  "deadline_exceeded",
  "not_found",
  "already_exists",
  "permission_denied",
  "resource_exhausted",
  "failed_precondition",
  "aborted",
  "out_of_range",
  "unimplemented",
  "internal",
  "unavailable",
  "data_loss",
  "unauthenticated",
] as const;

/** What is known of a failure beside its code. */
export interface Circumstances {
  status?: number | undefined;
  requestId?: string | undefined;
  retryAfterMs?: number | undefined;
  earliest?: Date | undefined;
  details?: readonly unknown[] | undefined;
  cause?: unknown;
}

/** The failure of a call. */
export class VicinalError extends Error {
  override name = "VicinalError";
  readonly code: Code;
  /** The HTTP status, if an answer came. */
  readonly status: number | undefined;
  /** The request's name in the server's logs. */
  readonly requestId: string | undefined;
  /** When the call may succeed, if the server said so. */
  readonly retryAfterMs: number | undefined;
  /** Set if a cursor or a moment is out of reach: the earliest time in reach. */
  readonly earliest: Date | undefined;
  readonly details: readonly unknown[];

  constructor(code: Code, message: string, known: Circumstances = {}) {
    super(message, known.cause === undefined ? {} : { cause: known.cause });
    this.code = code;
    this.status = known.status;
    this.requestId = known.requestId;
    this.retryAfterMs = known.retryAfterMs;
    this.earliest = known.earliest;
    this.details = known.details ?? [];
  }
}

/** A mistake that the client finds before it sends anything. */
export function invalid(message: string): VicinalError {
  return new VicinalError("invalid_argument", message);
}

export function canceled(signal: AbortSignal): VicinalError {
  return new VicinalError("canceled", "the call was canceled by its signal", {
    cause: signal.reason,
  });
}

/** Reads the server's `{code, message, details}`. Anything else gives nothing. */
export function reported(body: unknown, known: Circumstances): VicinalError | undefined {
  const { code, message, details, earliest_us: us } = (body ?? {}) as Record<string, unknown>;
  if (typeof code !== "string" || typeof message !== "string") return undefined;
  return new VicinalError(CODES.find((it) => it === code) ?? "unknown", message, {
    ...known,
    earliest: typeof us === "string" ? new Date(Math.ceil(Number(us) / 1000)) : undefined,
    details: Array.isArray(details) ? details : [],
  });
}

/** The text of anything thrown. `fetch` hides the reason in its cause. */
export function reasonOf(thrown: unknown): string {
  if (!(thrown instanceof Error)) return String(thrown);
  const { message, cause } = thrown;
  const inner = cause instanceof AggregateError ? cause.errors[0] : cause;
  return inner instanceof Error && inner.message ? `${message} (${inner.message.trim()})` : message;
}

/** Awaits a call, and returns whether it failed with this code. Other failures are thrown. */
export async function tolerating(code: Code | false | undefined, call: Promise<unknown>) {
  try {
    await call;
    return false;
  } catch (error) {
    if (error instanceof VicinalError && error.code === code) return true;
    throw error;
  }
}
