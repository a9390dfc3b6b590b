import { Problem } from "./answers.js";
import { type Reply } from "./http.js";
import type { ClientOptions } from "./options.js";
declare type Fields = Record<string, string>;
export interface Request {
    method: string;
    path: string;
    body?: string;
    headers: Fields;
    /** For how long the node may be quiet. */
    seconds: number;
}
export type { Reply };
/** A node, a gateway, or a proxy in front of some. */
export declare class Node {
    readonly url: string;
    private readonly fetcher;
    private oldUntil;
    constructor(url: string, fetcher: ClientOptions["fetch"]);
    /** Whether it lacks sessions, batches and shared streams, as version 0.5 does. */
    get isOld(): boolean;
    markOld(): void;
    /** Sends a request until the signal is aborted. Its errors, and those of read, are a Problem. */
    send<T>({ method, path, body, headers, seconds }: Request, signal: AbortSignal, read: (reply: Reply) => Promise<T>): Promise<T | Problem>;
}
/** Stays with one node until that fails. */
export declare class Nodes {
    current: Node;
    private readonly all;
    constructor(urls: readonly string[], fetcher: ClientOptions["fetch"]);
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
