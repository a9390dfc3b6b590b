import { type Answer } from "./answers.js";
import type { Nodes } from "./nodes.js";
import type { Settings } from "./options.js";
import { type Call } from "./wire.js";
/** Sends attempts to the current node. */
export declare class Dispatcher {
    private readonly settings;
    private readonly nodes;
    index: number;
    private readonly lanes;
    private readonly owners;
    private isClosed;
    constructor(settings: Settings, nodes: Nodes);
    attempt(call: Call, token: string, signal: AbortSignal | undefined): Promise<Answer>;
    /** Ends all attempts, and lets the cluster drop the last results. Open sessions would expire. */
    close(): Promise<void>;
    private laneOf;
    /** Pumps after the callers that are about to call have done so. */
    private schedule;
    /** Begins flights for the queue, now or when the others have become slow. */
    private pump;
    private fly;
    /** Resolves to the problem of the attempts that it has not answered. */
    private send;
    /** Gives each command a ticket, in a session that it opens if necessary. */
    private number;
}
