import { type Answer } from "./answers.js";
import type { Limit } from "./limit.js";
import { type Machine } from "./machines.js";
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
    private readonly lanes;
    private readonly slots;
    /** The one that was used last is the last. */
    private readonly owners;
    /** Saves ownerName from parsing a token for each command. */
    private parsed;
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
    /** Lets the cluster drop the last results, after all calls have ended. Else they would expire. */
    close(): Promise<void>;
    private nodeFor;
    /** Ends an attempt whose caller has left. */
    private abandon;
    /** A node gets only half of the time that its callers have left, if there is another. */
    private secondsFor;
    /** Extends the deadline of an attempt that still waits for its turn when its time is up. */
    private review;
    private entranceOf;
    private leaveOrder;
    /** Adds an attempt to its lane. The user matters for a command that has no place yet. */
    private enter;
    private laneOf;
    /** Pumps after the callers that are about to call have done so. */
    private schedule;
    /** Pumps after the callers that have just got their answers have called again. */
    private scheduleLate;
    /** Begins the flights of a lane, now or when there is room for them. */
    private pump;
    private fly;
    /** Gives attempts the problem of their request. */
    private fail;
    /** Resolves to the problem of the attempts that it has not answered. */
    private send;
    private readonly sessionFor;
    /** Gives each command without a key a ticket, in a session that it opens if necessary. */
    private number;
    private ownerName;
}
