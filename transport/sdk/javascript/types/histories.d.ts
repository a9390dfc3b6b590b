import type { Node } from "./nodes.js";
import { type Signal } from "./signals.js";
export interface History {
    readonly id: string;
    /** The id of the one that it continues. */
    readonly after?: string | null;
    /** The id of the one before that. */
    readonly earlier?: string | null;
}
/** Is that of a node that has none yet, and of a client that has chosen none. */
export declare const NO_HISTORY: History;
export declare function historyIn(refusal: string): History | undefined;
/** The cluster of a client. */
export declare class Choice {
    private readonly all;
    private readonly closed;
    private own;
    /** It outlives the requests that wait for it. */
    private poll;
    /** all returns no nodes if requests go by fetch: a proxy may allow a page no such header. */
    constructor(all: () => readonly Node[], closed: AbortSignal);
    /** The number of nodes beside any one. */
    get others(): number;
    /** Returns the history that a request to a node names, unless the node is the only one. */
    wantedAt(node: Node): string | undefined;
    /** Takes the history of the only node, whose name may get further addresses. */
    learnFrom(node: Node): void;
    /** Reports whether a node that has just answered would refuse the client's requests. */
    isStranger(node: Node): boolean;
    /** Asks all nodes after one has refused a request. Resolves to whether that node is right. */
    accepts(node: Node, signal: Signal): Promise<boolean>;
    private askAll;
    private conclude;
}
