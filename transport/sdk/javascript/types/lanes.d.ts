import type { Answer } from "./answers.js";
import type { Limit } from "./limit.js";
import type { Machine } from "./machines.js";
import type { Node } from "./nodes.js";
import type { Session } from "./sessions.js";
import type { Call } from "./wire.js";
/** After this time, no call waits for a flight merely to form a batch. */
export declare const SLOW_SECONDS = 0.05;
/** One sending of a call. */
export declare class Attempt {
    readonly call: Call;
    readonly token: string;
    readonly limit: Limit;
    readonly resolve: (answer: Answer) => void;
    lane: Lane | undefined;
    /** The start of its time behind other calls for which the deadline has not been extended. */
    queuedAt: number;
    isAnswered: boolean;
    /** A request for the call itself has begun. */
    isSent: boolean;
    flight: Flight | undefined;
    constructor(call: Call, token: string, limit: Limit, resolve: (answer: Answer) => void);
}
/** A request with its attempts, which have the same token. */
export declare class Flight {
    attempts: Attempt[];
    readonly token: string;
    readonly after: number;
    readonly began: number;
    readonly limit: AbortController;
    /** The caller of an attempt has left, so the response may go on after all have their answers. */
    isAbandoned: boolean;
    /** The time of the last answer to a call of this flight, or of an earlier one of its lane. */
    answeredAt: number;
    /** Where it has gone. */
    node: Node | undefined;
    /** after is the number of the command that its first must follow, in their session; 0: none. */
    constructor(attempts: Attempt[], token: string, after?: number);
    get unanswered(): Attempt[];
}
/**
 * Extends the deadline of an attempt by its time behind other calls, up to the last answer to one of
 * them. The attempt waits in the queue of a lane, or at the node for its turn in a flight.
 */
export declare function extendDeadline(attempt: Attempt, { answeredAt }: Lane | Flight): void;
/** Collects the attempts for one request. */
export declare class Batch {
    private most;
    readonly attempts: Attempt[];
    private length;
    constructor(most?: number);
    /** Adds an attempt if there is room for it. */
    add(attempt: Attempt): boolean;
    flight(after?: number): Flight | undefined;
}
/** Returns the session in which so many new commands with a token would get their tickets. */
export declare type SessionFor = (machine: Machine, token: string, commands: number) => Session | undefined;
/** Attempts that can share requests. A lane exists while it has attempts or flights. */
export declare abstract class Lane {
    readonly name: string;
    readonly machine: Machine;
    readonly account: string;
    readonly flights: Set<Flight>;
    /** Its node has no batches. */
    readonly isSingle: boolean;
    /** Its requests last until something happens, so no other waits for them. */
    readonly isWaiting: boolean;
    isDue: boolean;
    isDueLate: boolean;
    /** The time of the last answer to a call that its queue has waited for. */
    answeredAt: number;
    timer: ReturnType<typeof setTimeout> | undefined;
    /** Its flights count for the account, which is by default the name of its machine. */
    constructor(name: string, machine: Machine, account?: string);
    abstract get isEmpty(): boolean;
    abstract add(attempt: Attempt): void;
    /** Returns the next flight, if one may begin. */
    abstract take(sessionFor: SessionFor): Flight | undefined;
    /** Reports whether a flight may begin now. That may change after SLOW_SECONDS. */
    hasSlot(): boolean;
    protected youngFlights(): number;
}
/** Sends calls that have no order. */
export declare class Queue extends Lane {
    protected queue: Attempt[];
    get isEmpty(): boolean;
    add(attempt: Attempt): void;
    take(): Flight | undefined;
}
/** Sends each call in a request of its own: to a node of version 0.5, or about a machine. */
export declare class Singles extends Queue {
    readonly isWaiting: boolean;
    readonly isSingle = true;
    constructor(name: string, machine: Machine, isWaiting: boolean, account?: string);
    hasSlot(): boolean;
}
/** Keeps the waiting commands of a user on a few requests. */
export declare class Waits extends Queue {
    readonly isWaiting = true;
    hasSlot(): boolean;
    take(): Flight | undefined;
    /** Ends small flights, and queues their attempts again. A wait changes nothing. */
    private merge;
}
