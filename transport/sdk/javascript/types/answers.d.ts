import type { Reply } from "./nodes.js";
import { type Outcome } from "./outcomes.js";
export interface Result {
    value: unknown;
    index?: number;
}
export declare type Answer = Result | Problem;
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
export declare class Problem {
    readonly error: string;
    readonly message: string;
    readonly outcome: Outcome;
    readonly status: number;
    retryAfter: number;
    /** The command has called wait, with this limit. */
    wait: number | undefined;
    /** The session is gone. No copy of the command was applied in so many seconds, or will be. */
    unappliedSeconds: number;
    /** A connection has broken that had been idle for long. That says nothing about the node. */
    wasIdle: boolean;
    /** A proxy has not found the route. It may do so for a moment only. */
    isHidden: boolean;
    /** A proxy has forbidden the request, perhaps for what one of its calls contains. */
    isBlocked: boolean;
    /** A node or a proxy has answered 401. */
    rejectsToken: boolean;
    /** The call was not sent, because another call with its token was answered with 401. */
    isOfOtherCall: boolean;
    /** When the request began, if it was the upload of one large call. */
    uploadBegan: number | undefined;
    /** A proxy has answered with a redirect. */
    isRedirect: boolean;
    /** The call has shared a request, and can be repeated at once in a request of its own token. */
    isOfSharing: boolean;
    /** The token function has neither returned nor thrown in time. */
    isTokenLate: boolean;
    /** The request can be repeated at once, at another node that has answered. */
    hasMoved: boolean;
    /** No attempt at this node can succeed, until someone changes a setting or a certificate. */
    wrongUrl: string | undefined;
    /** The number of other addresses, if this one has taken no connection or is of another cluster. */
    otherAddresses: number;
    /** The number of calls in the request that has failed. */
    calls: number;
    jitter: number;
    /** status is 0 if it is not that of a node. */
    constructor(error: string, message: string, outcome: Outcome, status?: number);
    with(changes: Partial<Problem>): Problem;
    /** Whether the same request may succeed later, or at another node. */
    get isTransient(): boolean;
    /** Whether the node has not answered, so that the requests of other machines would fail too. */
    get isSilence(): boolean;
    /** Whether the next attempt has another form, node or connection, and can follow at once. */
    get isDetour(): boolean;
    /** Whether a whole request was too large, most likely for a proxy. That proves nothing. */
    get isOversize(): boolean;
    /** Whether the command has arrived before the one that it must follow. */
    get isEarly(): boolean;
    /** Returns the seconds until the next attempt. Those who have failed together return so. */
    pause(failures: number): number;
}
/** Reports whether an answer shows that the cluster gets calls done. */
export declare const isProgress: (answer: Answer) => boolean;
export declare function lost(url: string, error: unknown): Problem;
/** Reads the error in a line of a batch or of a stream. */
export declare function problemIn(line: ErrorLine): Problem;
/** Reads a response that is not the expected one. It may be that of a proxy. */
export declare function problemOf(reply: Reply): Promise<Problem>;
