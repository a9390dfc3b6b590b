import type { ErrorLine, Problem } from "./answers.js";
import type { Reply } from "./nodes.js";
import type { Call } from "./wire.js";
/** The status of an attempt that the client has ended. */
export declare const CANCELLED = -1;
/** What an attempt without a result proves. */
export declare type Outcome = "unsent" | "refused" | "declined" | "unknown" | "applied";
/** A request without a response may have been applied, unless it had no connection. */
export declare const outcomeOfLoss: (error: unknown) => Outcome;
/** The caller's own fetch may have tried twice, and reports only the last failure. */
export declare const ofOwnFetch: (problem: Problem) => Problem;
/** An attempt that the client ends may be applied all the same, once its request has begun. */
export declare const outcomeOfLeaving: (isSent: boolean) => Outcome;
/** The line of a batch states its outcome. One that this version does not know is unknown. */
export declare const outcomeOfLine: (line: ErrorLine) => Outcome;
/** An error response proves something only with the body and the headers that a node gives it. */
export declare function outcomeOfResponse({ status, headers }: Reply, body?: ErrorLine): Outcome;
/** An error of a whole batch is unknown, unless a node gives that error to whole batches. */
export declare function ofBatch(problem: Problem): Problem;
/** No command is sent before its session is open, whatever has become of that. */
export declare const ofOpening: (problem: Problem) => Problem;
/** What the commands of a client may have done. */
export declare class Outcomes {
    /** The machines and keys of the last commands that ended as Unknown, the oldest first. */
    private readonly unknownKeys;
    /** The tokens of those commands, by nameOf. */
    private readonly unknownTokens;
    /** A repetition of an Unknown may have been applied before its first attempt. */
    noteKey(call: Call, key: string): void;
    /** Frees the key of an Unknown for other identities, once its repetition has a result. */
    noteResult(call: Call): void;
    /** Returns the error of a call, and remembers the key of an Unknown for its repetition. */
    errorOf(call: Call, problem: Problem, signal: AbortSignal | undefined): unknown;
}
/** Reports whether a problem proves that no attempt was applied. */
export declare function isRefusal(call: Call, problem: Problem): boolean;
/** Reports whether another user could apply a command again. A ticket serves only its own user. */
export declare const mayApplyTwice: (call: Call) => boolean;
/**
 * Reports whether an attempt may be sent now, and records that. The cluster would take a key that
 * it has forgotten as a new one. A drop is bound to an id instead.
 */
export declare function admit(call: Call): boolean;
/** Records a refusal, and returns the reason for the caller. */
export declare function noteRefusal(call: Call, problem: Problem): Problem;
/** Records what an attempt without a final answer may have done. */
export declare function noteAttempt(call: Call, problem: Problem): Problem;
/** Records that no attempt follows one without a final answer. */
export declare function noteLastAttempt(call: Call, problem: Problem): void;
