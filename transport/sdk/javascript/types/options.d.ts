import type { TidelockError } from "./errors.js";
/** The arguments of a call: an array, or an object with the names of parameters. */
export declare type Args = object;
export declare type ReadLevel = "linearizable" | "lease" | "bounded" | "stale";
export declare type Token = string | (() => string | null | undefined | Promise<string | null | undefined>);
/** Times are in seconds. */
export interface ClientOptions {
    /** A function is called for each call and most retries, so let it return a cached token. */
    token?: Token;
    machine?: string;
    /** The time that a node has to answer, without the upload: 5 by default, at most 60. */
    attempt?: number;
    /**
     * A call ends after this time, plus its `wait`. 0 makes one attempt. The default is 20, without
     * the time that a call is queued in the client while answers arrive.
     */
    timeout?: number;
    /** A stream that is quiet for this long moves to the next node: 15 by default. */
    silence?: number;
    /** Sends the requests. On Node, the global `fetch` is used only if it is passed here. */
    fetch?: (url: string, init: RequestInit) => Promise<Response>;
}
export interface CallOptions {
    /** An idempotency key, or that of an `Unknown`. */
    key?: string | number;
    /** The seconds for which the script may wait, at most 3600. */
    wait?: number;
    /** Replaces the client's `timeout`. */
    timeout?: number;
    /** Rejects the call with `Unknown` if it may have been applied, else with the signal's reason. */
    signal?: AbortSignal;
}
export interface CreateOptions {
    /** The machine whose script the new one gets. */
    like: string;
    /** Its size limit, in bytes. */
    maxSize?: number;
    replicas?: number;
    /** A repetition with the key of the call that has created the machine resolves to true. */
    key?: string | number;
    /** Replaces the client's `timeout`. */
    timeout?: number;
    signal?: AbortSignal;
}
export interface DropOptions {
    /** The key of an `Unknown`. With it, a repetition never drops a later machine of the name. */
    key?: string;
    /** Replaces the client's `timeout`. */
    timeout?: number;
    signal?: AbortSignal;
}
export interface QueryOptions {
    read?: ReadLevel;
    /** For `bounded`: the most seconds since the node heard from a leader. Data may be older. */
    maxStale?: number;
    /** A log index that the result must reflect, such as `client.index`. */
    atLeast?: number;
    /** Replaces the client's `timeout`. */
    timeout?: number;
    signal?: AbortSignal;
}
export interface PageOptions extends QueryOptions {
    /** The field of a page that has its cursor: "cursor" by default. */
    cursor?: string;
    /** The parameter that takes the cursor: "after" by default. */
    after?: string;
}
export interface StreamOptions {
    /** Makes the stream throw the signal's reason. */
    signal?: AbortSignal;
    /**
     * Is called when the stream goes online or offline. A stream that has had no valid token for the
     * client's `timeout` reports that here and goes on; without `onStatus` it throws.
     */
    onStatus?: (online: boolean, error?: TidelockError) => void;
}
export interface FollowOptions extends StreamOptions {
    read?: ReadLevel;
}
export interface WatchOptions extends StreamOptions {
    /** The `id` of the last event that was handled. By default, the watch begins now. */
    after?: string;
}
