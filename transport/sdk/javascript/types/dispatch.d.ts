import { type Answer } from "./answers.js";
import type { Limit } from "./limit.js";
import type { Machine } from "./machines.js";
import type { Nodes } from "./nodes.js";
import type { Settings } from "./options.js";
import { Senders } from "./order.js";
import { type Call } from "./wire.js";
/** Sends attempts to their machines' nodes. */
export declare class Dispatcher {
    private readonly settings;
    readonly nodes: Nodes;
    readonly senders: Senders;
    /** Those of the client's own machine, and of the others that have commands. */
    private readonly entrances;
    /** By the name of their road. */
    private readonly lanes;
    private readonly slots;
    private readonly window;
    private readonly owners;
    /** The lanes of scheduleLate. */
    private late;
    constructor(settings: Settings, nodes: Nodes);
    /** Returns the URL of the node for the next command of a machine. */
    urlOf(machine: Machine): string;
    /** Gives a command its place in the order. Later ones wait until end is called for it. */
    begin(call: Call): void;
    /** Records that a call pauses after its token function has failed. wake ends that pause. */
    lacksToken(call: Call, wake: (() => void) | undefined): void;
    end(call: Call): void;
    /** Leaves the sessions of a machine that may have been replaced, and its index if it is. */
    forget(machine: Machine, isGone: boolean): void;
    attempt(call: Call, token: string, limit: Limit): Promise<Answer>;
    /** Closes the sessions, after all calls have ended. */
    close(): Promise<void>;
    private nodeFor;
    /** Ends an attempt whose caller has left. */
    private abandon;
    /** A node gets only half of the time that its callers have left, if there is another. */
    private secondsFor;
    /** Extends the deadline of an attempt that still waits for its turn when its time is up. */
    private review;
    private entranceOf;
    /** Adds an attempt to its lane. The user matters for a command that has no place yet. */
    private enter;
    private laneFor;
    private laneOf;
    /** Pumps after the callers that are about to call have done so. */
    private schedule;
    /** Pumps after the callers that have just got their answers have called again. */
    private scheduleLate;
    /** Begins the flights of a lane, now or when there is room for them. */
    private pump;
    /** Returns a request for a flight, which takes along the flights that other users have due. */
    private tripFor;
    private fly;
    /** Ends a flight, which need not wait for the others of its request. */
    private land;
    /** Gives the attempts without an answer the problem of their request. */
    private fail;
    /** Resolves to the problem of the attempts that it has not answered. */
    private send;
    private deliver;
}
