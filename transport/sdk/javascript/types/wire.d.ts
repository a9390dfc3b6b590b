import type { Answer } from "./answers.js";
import { Problem } from "./answers.js";
import { Caller } from "./caller.js";
import type { Leaders } from "./leaders.js";
import { type Machine, type Origin } from "./machines.js";
import type { Node, Reading } from "./nodes.js";
import type { Sequence } from "./order.js";
import { type Moment } from "./platform.js";
import { Session, type Ticket } from "./sessions.js";
import type { Signal } from "./signals.js";
/** The calls of one token in a request. They agree in their session. */
export interface Part {
    readonly token: string;
    readonly calls: Call[];
    /** See Flight. */
    readonly after: number;
}
declare type Deliver = (position: number, answer: Answer) => void;
/**
 * A command, a query, or the wait for a command to be worth sending again. The kind manage is a
 * request about the machine itself. Its name is the method of HTTP, and its args are the body of a
 * PUT, or the id for a DELETE.
 */
export declare class Call {
    readonly machine: Machine;
    readonly kind: "command" | "query" | "await" | "manage";
    readonly name: string;
    readonly args: string;
    readonly reading?: Reading | undefined;
    caller: Caller;
    key: string | undefined;
    ticket: Ticket | undefined;
    /** That in which a command has its place. */
    sequence: Sequence | undefined;
    /** Undefined if it does not wait. */
    waitUntil: number | undefined;
    /** outcomes.ts keeps these three. */
    mayBeApplied: boolean;
    wasPutOff: boolean;
    /** When the first attempt that may have been applied was sent, or else the last one. */
    sent: Moment | undefined;
    /** How often it has arrived before the command that it must follow. */
    timesEarly: number;
    /** The most calls that may be in its request. */
    maxBatch: number;
    /** A request that it has shared with other users has failed, so it shares no other. */
    isAlone: boolean;
    /** Its last request was answered with 401. */
    wasRejected: boolean;
    /** Why it cannot be sent. A withdrawal then uses up its ticket, or gets its first result. */
    obstacle: Problem | undefined;
    /** The history of the machine from which its at_least comes. */
    readonly history: string | undefined;
    private readonly head;
    constructor(machine: Machine, kind: "command" | "query" | "await" | "manage", name: string, args: string, reading?: Reading | undefined);
    /** Whether any node answers it from its own state. */
    get isLocal(): boolean;
    /** Whether it changes anything, and so may end as Unknown. */
    get isChange(): boolean;
    /** The seconds that are left of its wait. */
    get wait(): number;
    line(): string;
    /** Records that nobody will ask for its result again. */
    settle(): void;
}
/** Sends requests to a node for one machine, with a token, until a signal is aborted. */
export declare class Exchange {
    readonly node: Node;
    readonly machine: Machine;
    readonly token: string;
    private readonly attempt;
    private readonly signal;
    private readonly leaders;
    /** Of the last response. */
    origin: Origin;
    constructor(node: Node, machine: Machine, token: string, attempt: number, signal: Signal, leaders: Leaders);
    /** Asks for an ordered session. */
    openSession(replaces: Session | undefined): Promise<Session | Problem>;
    /** Resolves to whether the node has answered. */
    closeSession(session: Session): Promise<boolean>;
    /** Delivers answers as they arrive. The calls agree in history and isLocal. */
    batch(part: Part, deliver: Deliver): Promise<Problem | undefined>;
    /**
     * Is batch for the parts of several users, by an exchange without a token. A refusal of the whole
     * request concerns no user, so it becomes a problem with isOfSharing.
     */
    batches(parts: readonly Part[], deliver: Deliver): Promise<Problem | undefined>;
    /** Sends lines of calls that are like one call. refuse reads a response that has no answers. */
    private sendCalls;
    /** Creates, finds or drops a machine. */
    manage({ name: method, args, key }: Call): Promise<Answer>;
    /** Sends a request, and records what the response says about the machine. */
    private send;
    private request;
}
export {};
