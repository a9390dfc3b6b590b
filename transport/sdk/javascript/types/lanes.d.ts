import type { Answer } from "./answers.js";
import type { Limit } from "./limit.js";
import type { Machine } from "./machines.js";
import type { Session } from "./sessions.js";
import type { Trip } from "./trips.js";
import type { Call } from "./wire.js";
/** In UTF-8, it is less than the 1 MiB that nginx takes by default. */
export declare const MAX_BATCH_LENGTH: number;
/** The length of a line, beside its name, arguments and key. */
export declare const CALL_LENGTH = 100;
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
/** A batch of attempts, which have the same token. */
export declare class Flight {
    readonly lane: Lane;
    attempts: Attempt[];
    readonly token: string;
    readonly length: number;
    readonly after: number;
    readonly began: number;
    /** The time of the last answer to a call of this flight, or of an earlier one of its lane. */
    answeredAt: number;
    /** Its request. */
    trip: Trip | undefined;
    /** after is the number of the command that its first must follow, in their session; 0: none. */
    constructor(lane: Lane, attempts: Attempt[], token: string, length: number, after: number);
    get unanswered(): Attempt[];
    get isAnswered(): boolean;
}
/**
 * Extends the deadline of an attempt by its time behind other calls, up to the last answer to one of
 * them. The attempt waits in the queue of a lane, or at the node for its turn in a flight.
 */
export declare function extendDeadline(attempt: Attempt, { answeredAt }: {
    answeredAt: number;
}): void;
/** Collects the attempts for one flight. */
export declare class Batch {
    private readonly maxLength;
    private most;
    readonly attempts: Attempt[];
    private length;
    constructor(maxLength: number, most?: number);
    /** Adds an attempt if there is room for it. */
    add(attempt: Attempt): boolean;
    flight(lane: Lane, after?: number): Flight | undefined;
}
/** Returns the session in which so many new commands with a token would get their tickets. */
export declare type SessionFor = (machine: Machine, token: string, commands: number) => Session | undefined;
/** The lanes of one machine and kind of call. Their flights can share a request. */
export declare class Road {
    readonly name: string;
    /** By token, or for commands by user. */
    readonly lanes: Map<string, Lane>;
    /** The lanes that have got attempts since a request has last looked for company there. */
    readonly due: Set<Lane>;
    constructor(name: string);
}
/** Attempts that can form batches. A lane exists while it has attempts or flights. */
export declare abstract class Lane {
    readonly road: Road;
    readonly key: string;
    readonly machine: Machine;
    readonly account: string;
    readonly flights: Set<Flight>;
    /** Each of its calls has its own request. */
    readonly isSingle: boolean;
    /** Its requests last until something happens, so no other waits for them. */
    readonly isWaiting: boolean;
    isDue: boolean;
    isDueLate: boolean;
    /** The time of the last answer to a call that its queue has waited for. */
    answeredAt: number;
    /** When its call that was answered last had begun. */
    answeredBegan: number;
    timer: ReturnType<typeof setTimeout> | undefined;
    /** Its flights count for the account, which is by default the name of its machine. */
    constructor(road: Road, key: string, machine: Machine, account?: string);
    abstract get isEmpty(): boolean;
    /** The attempts that are in no flight, and perhaps others. */
    abstract get attempts(): Iterable<Attempt>;
    abstract add(attempt: Attempt): void;
    /** Returns the next flight, if one may begin. */
    abstract take(maxLength: number, sessionFor: SessionFor): Flight | undefined;
    /** Undoes take. */
    putBack(flight: Flight): void;
    /** Reports whether a flight may begin now. That may change after SLOW_SECONDS. */
    hasSlot(): boolean;
    protected youngFlights(): number;
}
/** Sends calls that have no order. */
export declare class Queue extends Lane {
    protected queue: Attempt[];
    get isEmpty(): boolean;
    get attempts(): Iterable<Attempt>;
    add(attempt: Attempt): void;
    take(maxLength: number): Flight | undefined;
    putBack(flight: Flight): void;
}
/** Sends the calls that create, find or drop a machine. */
export declare class Singles extends Queue {
    readonly isSingle = true;
    /** One machine creates and drops all others, so these lanes share an account. */
    constructor(road: Road, machine: Machine);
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
