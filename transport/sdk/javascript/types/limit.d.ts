import { Problem } from "./answers.js";
import { type Outcome } from "./outcomes.js";
/** Ends a call at its deadline, by its signal, or when the client is closed. */
export declare class Limit {
    private readonly seconds;
    private readonly grace;
    readonly signal: AbortSignal | undefined;
    readonly began: number;
    /** No pause for a further attempt may last beyond this time. */
    readonly deadline: number;
    /** Ends the step that the call is in. */
    interrupt: (() => void) | undefined;
    private cause;
    private readonly timer;
    private readonly stops;
    /** An attempt that is under way at the deadline has the seconds of grace. */
    constructor(seconds: number, grace: number, signal: AbortSignal | undefined, closed: AbortSignal);
    get isReached(): boolean;
    get isTimedOut(): boolean;
    /** Returns the problem of an attempt that the limit has ended, perhaps at a URL. */
    problem(outcome: Outcome, url?: string): Problem;
    /** Resolves as a promise that never rejects does, or to undefined at the limit. */
    race<T>(promise: Promise<T>): Promise<T | undefined>;
    sleep(seconds: number): Promise<void>;
    /** Frees the timer and the listeners of a call that has ended. */
    release(): void;
    private reach;
}
