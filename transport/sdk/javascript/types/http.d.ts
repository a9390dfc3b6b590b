import type { Address } from "./hosts.js";
import type { ClientOptions } from "./options.js";
export interface Outgoing {
    method: string;
    path: string;
    body?: string;
    headers: Record<string, string>;
    /** Where node:http connects, if the URL has a name. */
    address?: Address;
    /** Is asked after the lookup of that address. If it says no, the request fails unsent. */
    mayConnect?: () => boolean;
    /** The kept connections may lead to a node that cannot serve, and a balancer may know another. */
    wantsNewConnection?: boolean;
}
export declare class RedirectError extends Error {
}
export interface Incoming {
    readonly status: number;
    readonly headers: Pick<Headers, "get" | "has">;
    /** Passes on the text of the body as it arrives, and rejects if the body is cut off. */
    read(take: (text: string) => void): Promise<void>;
}
/** A request that has begun. An error of the network has its `code` in its `cause`. */
export interface Transfer {
    readonly response: Promise<Incoming>;
    /** Rejects what is pending, and closes the connection unless the body has been read. */
    abort(): void;
}
/** The response to a request. */
export interface Reply extends Omit<Incoming, "read"> {
    readonly url: string;
    /** Passes on the complete lines that have arrived together, and resolves to the rest. */
    lines(take: (lines: string[]) => void): Promise<string>;
    text(): Promise<string>;
}
/** Begins a request for a path below a URL. It is sent once, and no redirect is followed. */
export declare function start(url: string, request: Outgoing, fetcher: ClientOptions["fetch"]): Transfer;
/** Reports whether requests go by the modules of Node. */
export declare const isOnNode: (fetcher: ClientOptions["fetch"]) => boolean;
/** Reads a response by lines, and calls hear for each part of its body. */
export declare function replyOf(url: string, { status, headers, read }: Incoming, hear: () => void): Reply;
