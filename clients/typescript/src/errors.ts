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

/** A stable name for the cause of a failure. It is `OTHER` if the code says all. */
export type Reason = (typeof REASONS)[number];

const REASONS = [
  "OTHER",
  "OVERLOADED",
  "BUSY",
  "RATE_LIMITED",
  "QUOTA_EXCEEDED",
  "MEMORY_FULL",
  "DISK_FULL",
  "MODEL_FAILED",
  "OUT_OF_REACH",
  "HISTORY_OFF",
  "STANDBY",
] as const;

/** A server that sends no fields names a limit by these phrases. The first match counts. */
const LIMIT_PHRASES: [string, Reason][] = [
  ["the server is overloaded", "OVERLOADED"],
  ["has used up its quota", "RATE_LIMITED"],
  ["its quota is", "QUOTA_EXCEEDED"],
  ["memory.limit_bytes", "MEMORY_FULL"],
  ["storage.disk_reserve_bytes", "DISK_FULL"],
  ["try again", "BUSY"],
];

/** Its refusal has one of these codes or phrases unless nothing was changed. */
const INTERRUPTIONS = ["deadline_exceeded", "canceled", "internal", "unknown", "data_loss"];
export const DOUBT = /may still happen|the write is applied|and was applied in|may have their part/;

/** What is known of a failure beside its code. */
export interface Circumstances {
  reason?: Reason | undefined;
  mayBeApplied?: boolean | undefined;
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
  readonly reason: Reason;
  /** Whether a write may have taken effect, or still may, also in part. Ignore it for a read. */
  mayBeApplied: boolean;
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
    this.reason = known.reason ?? "OTHER";
    this.mayBeApplied = known.mayBeApplied ?? false;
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

/** Reads the body of a server's refusal. Anything else gives nothing. */
export function reported(body: unknown, known: Circumstances): VicinalError | undefined {
  const fields = (body ?? {}) as Record<string, unknown>;
  const { code, message, retry_after_ms: askedMs, earliest_us: us } = fields;
  if (typeof code !== "string" || typeof message !== "string") return undefined;
  const details = Array.isArray(fields.details) ? fields.details : [];
  const hasFields = typeof fields.reason === "string";
  const reason = hasFields
    ? REASONS.find((it) => it === fields.reason)
    : reasonByPhrases(code, message);
  // Every `unavailable` has the header `Retry-After`, also that of a model which is given up.
  const hasTime = details.some((detail) => detail?.type === "google.rpc.RetryInfo");
  const isGivenUp = reason === "MODEL_FAILED" && code === "unavailable" && !hasTime;
  const headerMs = isGivenUp ? undefined : known.retryAfterMs;
  return new VicinalError(CODES.find((it) => it === code) ?? "unknown", message, {
    ...known,
    reason: typeof us === "string" ? "OUT_OF_REACH" : reason,
    mayBeApplied: hasFields
      ? fields.may_be_applied === true
      : INTERRUPTIONS.includes(code) || DOUBT.test(message),
    retryAfterMs: typeof askedMs === "number" ? askedMs : headerMs,
    earliest: typeof us === "string" ? new Date(Math.ceil(Number(us) / 1000)) : undefined,
    details,
  });
}

function reasonByPhrases(code: string, message: string): Reason | undefined {
  const isLimit = code === "resource_exhausted";
  if ((isLimit || code === "unavailable") && message.startsWith("model `")) return "MODEL_FAILED";
  if (isLimit) return LIMIT_PHRASES.find(([phrase]) => message.includes(phrase))?.[1];
  if (code === "invalid_argument" && message.includes("history.keep_s is 0")) return "HISTORY_OFF";
  return undefined;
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
