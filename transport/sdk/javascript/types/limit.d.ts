import { Problem } from "./answers.js";
import { type Outcome } from "./outcomes.js";
/**
 * The limits of a client's calls, which end when it is closed. They form a list, because a lasting
 * Set keeps removed members alive for a while, which makes garbage collection several times slower.
 */
export declare class Limits {
    readonly closed: AbortSignal;
    first: Limit | undefined;
    constructor(closed: AbortSignal);
}
/**
 * Ends a call at its deadline, by its signal, or when the client is closed. A deadline that the
 * caller has given is exact. Any other is flexible: extend moves it.
 */
export declare class Limit {
    private readonly timeout;
    private readonly grace;
    private readonly isFlexible;
    readonly signal: AbortSignal | undefined;
    private readonly all;
    readonly began: number;
    /** No pause for a further attempt may last beyond this time. */
    deadline: number;
    /** Ends the step that the call is in. */
    interrupt: (() => void) | undefined;
    /** Is called when the time is up, and may extend the deadline. */
    review: (() => void) | undefined;
    /** Its neighbours in Limits. */
    next: Limit | undefined;
    private previous;
    private readonly seconds;
    private cause;
    private timer;
    /** The seconds by which the deadline has moved since the timer was set. */
    private extension;
    private readonly stop;
    /** An attempt that is under way at the deadline has the seconds of grace. */
    constructor(timeout: number, wait: number, grace: number, isFlexible: boolean, signal: AbortSignal | undefined, all: Limits);
    cancel(): void;
    /** Moves a flexible deadline. An exact one stays. */
    extend(seconds: number): void;
    /**
     * Returns the time at which a command must go ahead that is held for another since some time. A
     * flexible deadline moves during the hold. Before an exact deadline, the requests need a reserve:
     * a quarter of the timeout, at most MAX_RESERVE_SECONDS.
     */
    holdEnd(since: number): number;
    get isReached(): boolean;
    get isTimedOut(): boolean;
    /** Returns the problem of an attempt that the limit has ended, perhaps at a URL. */
    problem(outcome: Outcome, url?: string): Problem;
    /** Resolves as a promise that never rejects does, or to undefined at the limit. */
    race<T>(promise: Promise<T>): Promise<T | undefined>;
    sleep(seconds: number): Promise<void>;
    /** Frees the timer and the listeners of a call that has ended. */
    release(): void;
    private expire;
    private reach;
}
