import type { Node, Request } from "./nodes.js";
/** After this time without a response, the other nodes are asked. */
export declare const SILENT_SECONDS = 0.2;
/** Watches the requests to a node until one has a response. It sends nothing if that is quick. */
export declare class Search {
    private readonly node;
    private readonly all;
    private readonly model;
    private readonly found;
    hasEnded: boolean;
    /** Each ends a request, because another node has answered. */
    private readonly requests;
    /** Ends the questions, once there are some. */
    private limit;
    private timer;
    private readonly asked;
    /** found is called with the first node that answers. */
    constructor(node: Node, all: () => readonly Node[], model: Request, found: (node: Node) => void);
    add(leave: () => void): void;
    remove(leave: () => void): void;
    end(): void;
    /** Asks the nodes after some time, and again while a lookup may find further ones. */
    private plan;
    /** Sends an empty batch. A node of any version refuses that by itself, and changes nothing. */
    private ask;
}
