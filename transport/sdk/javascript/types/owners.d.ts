import { Problem } from "./answers.js";
import type { Flight, SessionFor } from "./lanes.js";
import { type Machine } from "./machines.js";
import type { Node, Nodes } from "./nodes.js";
import { Exchange } from "./wire.js";
export declare class Owners {
    private readonly nodes;
    /** The one that was used last is the last. */
    private readonly all;
    constructor(nodes: Nodes);
    get size(): number;
    readonly sessionFor: SessionFor;
    /** Gives a ticket to each command that needs one. Reports false if no open session has room. */
    number(flight: Flight, node: Node): boolean;
    /** Opens a session for the token of an exchange, or waits for the one that is being opened. */
    open(exchange: Exchange): Promise<Problem | undefined>;
    /** Leaves the sessions of a machine that may have been replaced. */
    forget(machine: Machine, isGone: boolean): void;
    /** Lets the cluster drop the last results, after all calls have ended. Else they would expire. */
    close(): Promise<void>;
    private use;
}
