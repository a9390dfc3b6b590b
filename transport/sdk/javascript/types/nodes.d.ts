import { Problem } from "./answers.js";
import { type Reply } from "./http.js";
import type { ClientOptions } from "./options.js";
import { Search } from "./search.js";
declare type Fields = Record<string, string>;
export interface Request {
    method: string;
    path: string;
    body?: string;
    headers: Fields;
    /** For how long the node may be quiet. */
    seconds: number;
    /** The time for the response to begin, if that is less. */
    firstSeconds?: number;
}
export type { Reply };
/** A node, a gateway, or a proxy in front of some. */
export declare class Node {
    readonly url: string;
    private readonly fetcher;
    /** It has answered since the client has turned to it, so it is not on a host that is down. */
    isHeard: boolean;
    /** Begins a search for a request. Undefined if there is no other node. */
    newSearch: ((request: Request) => Search) | undefined;
    /** The last failure to set up TLS with it. */
    mistake: {
        readonly message: string;
        readonly time: number;
    } | undefined;
    private search;
    private oldUntil;
    private unorderedUntil;
    private unmixedUntil;
    /** It has served a route that version 0.5 lacks. */
    private wasNew;
    private timesHidden;
    constructor(url: string, fetcher: ClientOptions["fetch"]);
    /** Whether it lacks sessions, batches and shared streams, as version 0.5 does. */
    get isOld(): boolean;
    markOld(): void;
    /** Whether it knows no ordered sessions, as version 0.6 does. */
    get lacksOrder(): boolean;
    markUnordered(): void;
    /** Whether the streams of a request may have their own tokens, as after version 0.6. */
    get mayMix(): boolean;
    markUnmixed(): void;
    /**
     * Is transfer, and learns what the node is. A proxy makes it one of version 0.5 only by hiding
     * the newer routes again and again, from the start: single calls have no order.
     */
    send<T>(request: Request, signal: AbortSignal, read: (reply: Reply) => Promise<T>): Promise<T | Problem>;
    /** Ends the request if this node is quiet, and another answers. */
    private sendOrMove;
    /** Sends a request until the signal is aborted. Its errors, and those of read, are a Problem. */
    transfer<T>({ method, path, body, headers, seconds, firstSeconds }: Request, signal: AbortSignal, read: (reply: Reply) => Promise<T>): Promise<T | Problem>;
}
/** Stays with one node until that fails. */
export declare class Nodes {
    current: Node;
    /** The number of different URLs. */
    readonly urls: number;
    private readonly all;
    constructor(urls: readonly string[], fetcher: ClientOptions["fetch"]);
    /** Adds to a missing answer a recent mistake at another node, which may be the real cause. */
    explain(problem: Problem, since: number): Problem;
    /** Goes on to the next node, unless another failure has already done so. */
    leave(node: Node): void;
}
/** Returns the URL below which a machine is served. On a page, url may be relative. */
export declare function baseUrl(given: unknown, machine: string | undefined): string;
/** Returns the name of a function or a machine as a part of a path. */
export declare const segment: (name: string) => string;
export declare function checkedName(name: string): string;
export declare const duration: (seconds: number) => string;
/** The read level and its limits, as members of a line. */
export declare type Reading = {
    read?: string;
    max_stale?: string;
    at_least?: number;
};
export declare function headersFor(token: string, attempt: number, reading?: Reading): Fields;
