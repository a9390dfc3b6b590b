// What an attempt has shown, and how far that can be trusted.

import type { Reply } from "./nodes.js";
import { isUnsent } from "./platform.js";

const MAX_BACKOFF_SECONDS = 2;
const TRANSIENT_STATUSES = [0, 408, 421, 429, 502, 503, 504];
const ERROR_MEMBERS = ["error", "message", "outcome", "leader", "line"];

/** The status of an attempt that the client has ended. */
export const CANCELLED = -1;

/** What has become of a command that has no result. */
export type Outcome =
  | "unsent" // this attempt has not left the client
  | "refused" // no copy was applied, or will be
  | "declined" // a node has not applied this copy; a proxy may have sent another
  | "unknown"
  | "applied"; // but the result is lost

export interface Result {
  value: unknown;
  index?: number;
}

export type Answer = Result | Problem;

/** The members of a line that reports an error. */
export interface ErrorLine {
  error: string;
  message?: string;
  status?: number;
  outcome?: string;
  retry_after_ms?: number;
  waits?: boolean;
  wait_ms?: number;
}

export class Problem {
  retryAfter = 0;
  /** The command has called wait, with this limit. */
  wait: number | undefined;
  /** The request can be repeated at once, as version 0.5 takes it. */
  lacksRoute = false;
  /** The number of calls in the request that has failed. */
  calls = 1;
  jitter = 0.5 + 0.5 * Math.random();

  /** status is 0 if it is not that of a node. */
  constructor(
    readonly error: string,
    readonly message: string,
    readonly outcome: Outcome,
    readonly status = 0,
  ) {}

  with(changes: Partial<Problem>): Problem {
    return Object.assign(new Problem(this.error, this.message, this.outcome), this, changes);
  }

  /** Whether the same request may succeed later, or at another node. */
  get isTransient(): boolean {
    if (this.status === 500) return this.error === "error";
    return TRANSIENT_STATUSES.includes(this.status);
  }

  /** Whether a whole request was too large, most likely for a proxy. That proves nothing. */
  get isOversize(): boolean {
    return this.status === 413 && this.outcome === "unknown";
  }

  /** Returns the seconds until the next attempt. Those who have failed together return so. */
  pause(failures: number): number {
    const backoff = Math.min(MAX_BACKOFF_SECONDS, 0.05 * 2 ** failures);
    return Math.max(this.retryAfter, backoff * this.jitter);
  }
}

export function lost(url: string, error: unknown): Problem {
  const cause = (error as { cause?: unknown } | undefined)?.cause ?? error;
  const outcome = isUnsent(error) ? "unsent" : "unknown";
  return new Problem("no_answer", `${url}: ${String(cause)}`, outcome);
}

export const cancelled = (outcome: Outcome): Problem =>
  new Problem("cancelled", "the call was cancelled, or the client is closed", outcome, CANCELLED);

/** Reads the error in a line of a batch or of a stream. */
export function problemIn(line: ErrorLine): Problem {
  const outcome = (["refused", "declined", "applied"] as const).find((o) => o === line.outcome);
  const problem = new Problem(line.error, line.message ?? "", outcome ?? "unknown", line.status);
  problem.retryAfter = (line.retry_after_ms ?? 0) / 1000;
  if (line.waits) problem.wait = (line.wait_ms || Infinity) / 1000;
  return problem;
}

/**
 * Reads a response that is not the expected one.
 *
 * Proxies answer in JSON too, also after they have passed the request on. So the outcome is unknown
 * unless the response has the body and the headers that a node gives to an error.
 */
export async function problemOf(reply: Reply): Promise<Problem> {
  const { url, status, headers } = reply;
  const body = status >= 400 ? errorIn(await reply.text(), status) : undefined;
  const retryAfter = Number(/^\d{1,9}$/.exec(headers.get("Retry-After") ?? "") ?? 0);
  if (status === 413 && body?.error !== "too_large") {
    const message = `${url}: the request is too large for a proxy; raise its limit, which is ` +
      "client_max_body_size in nginx";
    return new Problem("too_large", message, "unknown", status);
  }
  if (!body) {
    const problem = new Problem("no_answer", `${url}: a proxy has answered ${status}`, "unknown");
    return problem.with({ retryAfter, lacksRoute: [403, 404, 405].includes(status) });
  }
  const isProven = headers.has("X-Request-Id") && !headers.has("Raft-Index") &&
    headers.get("Cache-Control")?.includes("no-store") &&
    (status !== 401 || headers.get("WWW-Authenticate")?.includes("tidelock"));
  let outcome: Outcome = status === 422 ? "refused" : "declined";
  if (!isProven || status === 500 || body.outcome === "unknown") outcome = "unknown";
  if (isProven && status === 500 && body.error !== "error") outcome = "applied";
  const lacksRoute = ["404 no_route", "501 no_sessions"].includes(`${status} ${body.error}`);
  const problem = new Problem(body.error, body.message ?? "", outcome, status);
  return problem.with({ retryAfter, lacksRoute });
}

function errorIn(text: string, status: number): ErrorLine | undefined {
  try {
    const body = JSON.parse(text) as ErrorLine;
    const isCode = status === 422 || /^[a-z_-]+$/.test(body.error);
    const hasOthers = Object.keys(body).some((name) => !ERROR_MEMBERS.includes(name));
    return typeof body.error === "string" && isCode && !hasOthers ? body : undefined;
  } catch {
    return undefined;
  }
}
