// The rules of outcome. A command ends in one of these ways:
//
//   it resolves                  it was applied once
//   Refused                      nothing was applied
//   Unknown                      it may have been applied; it can be repeated with the error's key
//   the reason of its signal     nothing was applied: it was cancelled before it was sent
//
// The first half of this file says what one attempt proves. The second says what all attempts of a
// call prove together. Both assume that a proxy may lose, delay or repeat any request, and may
// answer in place of a node after it has passed the request on.

import type { ErrorLine, Problem } from "./answers.js";
import { digestOf } from "./digest.js";
import { Refused, Unknown } from "./errors.js";
import { trim } from "./machines.js";
import type { Reply } from "./nodes.js";
import { ageOf, isSetupFault, isUnsent, moment } from "./platform.js";
import { DROP_KEY, OWN_KEY, keyOf } from "./sessions.js";
import { userOf } from "./users.js";
import type { Call } from "./wire.js";

const MAX_UNKNOWN_KEYS = 4096;
const KEY_SECONDS = 3450; // the hour for which a cluster keeps a key, less a margin for delays

// The lasting errors that a node gives to a whole batch. It reports all others in lines.
const OF_BATCHES = [
  "400 tls_required", "401 unauthenticated", "403 host", "403 origin", "404 no_machine",
  "404 no_route",
];

/** The status of an attempt that the client has ended. */
export const CANCELLED = -1;

/** What an attempt without a result proves. */
export type Outcome =
  | "unsent" // this copy has not left the client
  | "refused" // no copy of the command was applied, and none will be
  | "declined" // this copy was not applied; a proxy may have sent another
  | "unknown" // it may have been applied
  | "applied"; // it was applied, but its result is lost

/** A request without a response may have been applied, unless it had no connection. */
export const outcomeOfLoss = (error: unknown): Outcome =>
  isUnsent(error) || isSetupFault(error) ? "unsent" : "unknown";

/** The caller's own fetch may have tried twice, and reports only the last failure. */
export const ofOwnFetch = (problem: Problem): Problem => problem.with({ outcome: "unknown" });

/** An attempt that the client ends may be applied all the same, once its request has begun. */
export const outcomeOfLeaving = (isSent: boolean): Outcome => (isSent ? "unknown" : "unsent");

/** The line of a batch states its outcome. One that this version does not know is unknown. */
export const outcomeOfLine = (line: ErrorLine): Outcome =>
  (["refused", "declined", "applied"] as const).find((o) => o === line.outcome) ?? "unknown";

/** An error response proves something only with the body and the headers that a node gives it. */
export function outcomeOfResponse({ status, headers }: Reply, body?: ErrorLine): Outcome {
  const isOfNode = body && headers.has("X-Request-Id") && !headers.has("Raft-Index") &&
    headers.get("Cache-Control")?.includes("no-store") &&
    (status !== 401 || headers.get("WWW-Authenticate")?.includes("tidelock"));
  if (!isOfNode) return "unknown";
  if (status === 500) return body.error === "error" ? "unknown" : "applied";
  if (body.outcome === "unknown") return "unknown";
  return status === 422 ? "refused" : "declined";
}

/** An error of a whole batch is unknown, unless a node gives that error to whole batches. */
export function ofBatch(problem: Problem): Problem {
  const isOfNode = problem.isTransient || OF_BATCHES.includes(`${problem.status} ${problem.error}`);
  return isOfNode ? problem : problem.with({ outcome: "unknown" });
}

/** No command is sent before its session is open, whatever has become of that. */
export const ofOpening = (problem: Problem): Problem => problem.with({ outcome: "unsent" });

/** What the commands of a client may have done. */
export class Outcomes {
  /** The machines and keys of the last commands that ended as Unknown, the oldest first. */
  private readonly unknownKeys = new Set<string>();
  /** The tokens of those commands, by nameOf. */
  private readonly unknownTokens = new Map<string, string>();

  /** A repetition of an Unknown may have been applied before its first attempt. */
  noteKey(call: Call, key: string): void {
    call.mayBeApplied =
      key.startsWith(OWN_KEY) || this.unknownKeys.has(`${call.machine.name} ${key}`);
    if (!call.mayBeApplied) return;
    call.caller.earlier = (user) => this.unknownTokens.get(nameOf(call, key, user));
  }

  /** Frees the key of an Unknown for other identities, once its repetition has a result. */
  noteResult(call: Call): void {
    const { key, caller: { earlier, token } } = call;
    if (earlier && key && token) this.unknownTokens.delete(nameOf(call, key, userOf(token)));
  }

  /** Returns the error of a call, and remembers the key of an Unknown for its repetition. */
  errorOf(call: Call, problem: Problem, signal: AbortSignal | undefined): unknown {
    const key = call.ticket ? keyOf(call.ticket, digestOf(call.name, call.args)) : call.key;
    if (!call.mayBeApplied) return signal?.aborted ? signal.reason : new Refused(problem, key);
    if (call.key !== undefined) this.unknownKeys.add(`${call.machine.name} ${call.key}`);
    trim(this.unknownKeys, MAX_UNKNOWN_KEYS);
    const { token } = call.caller;
    if (key && token) this.unknownTokens.set(nameOf(call, key, userOf(token)), token);
    trim(this.unknownTokens, MAX_UNKNOWN_KEYS);
    return new Unknown(problem, key);
  }
}

/** Returns a text that is equal for a call and its repetitions by the same user. */
function nameOf({ machine, kind, name, args }: Call, key: string, user: string): string {
  return `${machine.name} ${key} ${kind === "command" ? digestOf(name, args) : name} ${user}`;
}

/** Reports whether a problem proves that no attempt was applied. */
export function isRefusal(call: Call, problem: Problem): boolean {
  // An earlier attempt may have met another script, or a node that takes larger calls.
  const mayDiffer = problem.error === "key_reused" || problem.status === 413;
  return problem.outcome === "refused" && !(mayDiffer && call.mayBeApplied);
}

/** Reports whether another user could apply a command again. A ticket serves only its own user. */
export const mayApplyTwice = (call: Call): boolean =>
  !call.ticket && (call.mayBeApplied || call.wasPutOff);

/**
 * Reports whether an attempt may be sent now, and records that. The cluster would take a key that
 * it has forgotten as a new one. A drop is bound to an id instead.
 */
export function admit(call: Call): boolean {
  if (call.key === undefined || call.key.startsWith(DROP_KEY)) return true;
  if (!call.sent || !mayApplyTwice(call)) call.sent = moment();
  return ageOf(call.sent) < KEY_SECONDS;
}

/** Records a refusal, and returns the reason for the caller. */
export function noteRefusal(call: Call, problem: Problem): Problem {
  // Waiting leaves a key free, so a copy that is still on its way may be applied.
  call.mayBeApplied &&= problem.wait !== undefined && call.key !== undefined;
  call.wasPutOff = false;
  const reason = (problem.error === "withdrawn" && call.obstacle) || problem;
  call.settle();
  return reason;
}

/** Reports whether the session of a command is gone, and has never applied the command. */
function isUnapplied({ ticket, caller, mayBeApplied }: Call, problem: Problem): boolean {
  if (problem.error !== "session_expired" || !ticket?.issued) return false;
  if (mayBeApplied && caller.mayHaveChanged) return false; // the answer is about one user
  return ageOf(ticket.issued) < problem.unappliedSeconds;
}

/** Records what an attempt without a final answer may have done. */
export function noteAttempt(call: Call, problem: Problem): Problem {
  if (!call.isChange) return problem;
  if (call.ticket && isUnapplied(call, problem)) {
    call.ticket.session.isRetired = true;
    call.mayBeApplied = call.wasPutOff = false;
    call.settle();
    return problem;
  }
  const { outcome } = problem;
  // One node has declined what another may have accepted from a proxy.
  call.wasPutOff ||= outcome === "declined" && problem.isTransient && problem.error !== "keys_full";
  if (outcome === "unsent") {
    // Without its ticket it can go into another session. In an ordered session, later commands
    // may already follow that ticket.
    if (!call.mayBeApplied && !call.ticket?.session.isOrdered) call.settle();
    return problem;
  }
  // The token, a right or the machine has gone during a pause, or a new token is not valid. The
  // command is then refused, as a command with a key is.
  const isShutOut = [401, 403].includes(problem.status) || problem.error === "no_machine";
  if (outcome === "declined" && isShutOut && call.ticket?.isUntried) {
    const { session } = call.ticket;
    if (call.caller.token === session.token) session.doubt(); // any other token may be forged
    return problem;
  }
  if (call.ticket || outcome === "unknown" || outcome === "applied") call.mayBeApplied = true;
  const isOpen = outcome === "unknown" && ![410, 413, CANCELLED].includes(problem.status);
  return isOpen ? problem.with({ status: 0 }) : problem; // only a repetition can tell
}

/** Records that no attempt follows one without a final answer. */
export function noteLastAttempt(call: Call, problem: Problem): void {
  if (call.wasPutOff && (problem.isTransient || problem.outcome === "unsent")) {
    call.mayBeApplied = true;
  }
  if (!call.mayBeApplied) call.settle();
  else if (call.ticket) call.ticket.session.isRetired = true; // it keeps the result
}
