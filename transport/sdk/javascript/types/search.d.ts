import type { Node, Request } from "./nodes.js";
/** After this time without a response, the other nodes are asked. */
export declare const SILENT_SECONDS = 0.2;
/** Watches the requests to a node that has not been heard. It sends nothing if that is quick. */
export declare class Search {
    private readonly node;
    private readonly model;
    private readonly found;
    /** Each ends a request, because another node has answered. */
    private readonly requests;
    private readonly limit;
    private readonly timers;
    /** found is called with the first node that answers. */
    constructor(node: Node, others: readonly Node[], model: Request, found: (node: Node) => void);
    get hasEnded(): boolean;
    add(leave: () => void): void;
    remove(leave: () => void): void;
    end(): void;
    /** Sends an empty batch. A node of any version refuses that by itself, and changes nothing. */
    private ask;
}
