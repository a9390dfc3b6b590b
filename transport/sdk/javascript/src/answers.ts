// Reads what an attempt has shown. outcomes.ts says what that proves.

import { RedirectError } from "./http.js";
import type { Reply } from "./nodes.js";
import { type Outcome, outcomeOfLine, outcomeOfLoss, outcomeOfResponse } from "./outcomes.js";
import { isSetupFault, remedyFor, wasIdle } from "./platform.js";

const MAX_BACKOFF_SECONDS = 2;
const TRANSIENT_STATUSES = [0, 408, 421, 429, 502, 503, 504];
const ERROR_MEMBERS = ["error", "message", "outcome", "leader", "line"];

// The errors of a node that is not set up for this client. Another node may be.
const OF_SETTINGS = ["400 tls_required", "403 host", "403 origin"];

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
  unapplied_ms?: number;
}

export class Problem {
  retryAfter = 0;
  /** The command has called wait, with this limit. */
  wait: number | undefined;
  /** The session is gone. No copy of the command was applied in so many seconds, or will be. */
  unappliedSeconds = 0;
  /** A connection has broken that had been idle for long. That says nothing about the node. */
  wasIdle = false;
  /** A proxy has not found the route. It may do so for a moment only. */
  isHidden = false;
  /** A proxy has forbidden the request, perhaps for what one of its calls contains. */
  isBlocked = false;
  /** A node or a proxy has answered 401. */
  rejectsToken = false;
  /** The call was not sent, because another call with its token was answered with 401. */
  isOfOtherCall = false;
  /** When the request began, if it was the upload of one large call. */
  uploadBegan: number | undefined;
  /** A proxy has answered with a redirect. */
  isRedirect = false;
  /** The call has shared a request, and can be repeated at once in a request of its own token. */
  isOfSharing = false;
  /** The token function has neither returned nor thrown in time. */
  isTokenLate = false;
  /** The request can be repeated at once, at another node that has answered. */
  hasMoved = false;
  /** No attempt at this node can succeed, until someone changes a setting or a certificate. */
  wrongUrl: string | undefined;
  /** The number of other addresses, if this one has taken no connection or is of another cluster. */
  otherAddresses = 0;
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

  /** Whether the node has not answered, so that the requests of other machines would fail too. */
  get isSilence(): boolean {
    const isOfRequest = this.isHidden || this.isBlocked || this.rejectsToken;
    return this.error === "no_answer" && this.status === 0 && !isOfRequest;
  }

  /** Whether the next attempt has another form, node or connection, and can follow at once. */
  get isDetour(): boolean {
    return this.hasMoved || this.wasIdle || this.isOfSharing;
  }

  /** Whether a whole request was too large, most likely for a proxy. That proves nothing. */
  get isOversize(): boolean {
    return this.status === 413 && this.outcome === "unknown";
  }

  /** Whether the command has arrived before the one that it must follow. */
  get isEarly(): boolean {
    return this.error === "session_window" && this.outcome === "declined";
  }

  /** Returns the seconds until the next attempt. Those who have failed together return so. */
  pause(failures: number): number {
    const backoff = Math.min(MAX_BACKOFF_SECONDS, 0.05 * 2 ** failures);
    return Math.max(this.retryAfter, backoff * this.jitter);
  }
}

/** Reports whether an answer shows that the cluster gets calls done. */
export const isProgress = (answer: Answer): boolean =>
  !(answer instanceof Problem && (answer.isTransient || answer.isEarly || answer.rejectsToken));

export function lost(url: string, error: unknown): Problem {
  const cause = (error as { cause?: unknown } | undefined)?.cause ?? error;
  const message = `${url}: ${String(cause)}${remedyFor(cause)}`;
  const problem = new Problem("no_answer", message, outcomeOfLoss(error));
  problem.wasIdle = wasIdle(error);
  problem.isRedirect = error instanceof RedirectError;
  if (isSetupFault(error)) problem.wrongUrl = url;
  return problem;
}

/** Reads the error in a line of a batch or of a stream. */
export function problemIn(line: ErrorLine): Problem {
  const problem = new Problem(line.error, line.message ?? "", outcomeOfLine(line), line.status);
  problem.retryAfter = (line.retry_after_ms ?? 0) / 1000;
  problem.rejectsToken = line.status === 401;
  problem.unappliedSeconds = (line.unapplied_ms ?? 0) / 1000;
  if (line.waits) problem.wait = (line.wait_ms || Infinity) / 1000;
  return problem;
}

/** Reads a response that is not the expected one. It may be that of a proxy. */
export async function problemOf(reply: Reply): Promise<Problem> {
  const { url, status, headers } = reply;
  const body = status >= 400 ? errorIn(await reply.text(), status) : undefined;
  const retryAfter = Number(/^\d{1,9}$/.exec(headers.get("Retry-After") ?? "") ?? 0);
  if (status === 413 && body?.error !== "too_large") {
    const message = `${url}: the request is too large for a proxy; raise its limit, which is ` +
      "client_max_body_size in nginx";
    return new Problem("too_large", message, outcomeOfResponse(reply), status);
  }
  const [outcome, rejectsToken] = [outcomeOfResponse(reply, body), status === 401];
  if (!body) {
    const [isHidden, isBlocked] = [status === 404 || status === 405, status === 403];
    const remedy = isHidden ? "; it must pass all routes below /v1" : "";
    const message = `${url}: a proxy has answered ${status}${remedy}`;
    const problem = new Problem("no_answer", message, outcome);
    return problem.with({ retryAfter, rejectsToken, isHidden, isBlocked });
  }
  let message = body.message ?? "";
  if (status === 404 && body.error === "no_route") {
    message = `${url}: ${message}; check the URL, and that the node runs Tidelock 0.9 or later`;
  }
  const problem = new Problem(body.error, message, outcome, status);
  const wrongUrl = OF_SETTINGS.includes(`${status} ${body.error}`) ? url : undefined;
  return problem.with({ retryAfter, rejectsToken, wrongUrl });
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
