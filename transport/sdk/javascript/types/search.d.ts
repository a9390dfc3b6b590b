import type { Node, Request } from "./nodes.js";
/** After this time without a response, the other nodes are asked. */
export declare const SILENT_SECONDS = 0.2;
/** Watches the requests to a node until one has a response. It sends nothing if that is quick. */
export declare class Search {
    private readonly node;
    private readonly model;
    private readonly found;
    hasEnded: boolean;
    /** Each ends a request, because another node has answered. */
    private readonly requests;
    /** Ends the questions, once there are some. */
    private limit;
    private timer;
    /** found is called with the first node that answers. */
    constructor(node: Node, others: readonly Node[], model: Request, found: (node: Node) => void);
    add(leave: () => void): void;
    remove(leave: () => void): void;
    end(): void;
    /** Sends an empty batch. A node of any version refuses that by itself, and changes nothing. */
    private ask;
}
