import type { Args, CallOptions, ClientOptions, FollowOptions, PageOptions } from "./options.js";
import { type QueryOptions, type Token, type WatchOptions } from "./options.js";
import { type CreateOptions, type DropOptions } from "./options.js";
import type { Change, Event, Lost, Stream } from "./streams.js";
/** Calls a machine at any of its nodes or gateways. */
export declare class Client {
    /** The URLs below which the machine is served. */
    readonly urls: readonly string[];
    attempt: number;
    timeout: number;
    silence: number;
    private readonly closed;
    private readonly dispatcher;
    private readonly calls;
    private readonly hub;
    private readonly machines;
    private readonly starts;
    /** The URLs of the nodes, with /v1. */
    private readonly roots;
    private readonly machine;
    /** Is aborted when a view is closed. Only a view has it. */
    private readonly viewClosed?;
    /** Connects to nothing yet. */
    constructor(urls: string | URL | readonly (string | URL)[], options?: ClientOptions);
    /** A new one ends the streams, unless it has the same identity. */
    get token(): Token | undefined;
    set token(token: Token | undefined);
    /** The highest log index of a result of `call` or `query`, for `atLeast`. */
    get index(): number;
    /**
     * Returns a view: a client of another machine that shares everything with this one. It is cheap,
     * sends nothing, and need not be closed. Its options are those of the client.
     */
    on(machine: string): this;
    /** Runs a command at most once, and resolves to its result, or throws `Refused` or `Unknown`. */
    call<T = any>(name: string, args?: Args, options?: CallOptions): Promise<T>;
    /** Resolves to the result of a query, or throws `Refused`. */
    query<T = any>(name: string, args?: Args, options?: QueryOptions): Promise<T>;
    /** Yields the results of a query, and passes the field `cursor` of each as the next `after`. */
    pages<T = any>(name: string, args?: object, options?: PageOptions): AsyncGenerator<T, void, undefined>;
    /** Yields the result of a query, and then the newest one whenever it has changed. */
    follow<T = any>(name: string, args?: Args, options?: FollowOptions): Stream<T>;
    /** Yields the events of a topic, or of all, with those of each later command of this client. */
    watch<T = any>(topic?: string, options?: WatchOptions): Stream<Event<T> | Lost>;
    /** Yields the changes of the keys with a prefix. */
    watchKeys<T = any>(prefix?: string, options?: WatchOptions): Stream<Change<T> | Lost>;
    /**
     * Creates a machine with the script of the machine `like`, and resolves when it takes writes: to
     * false if that machine existed. It throws `Refused` or `Unknown`.
     */
    createMachine(name: string, options: CreateOptions): Promise<boolean>;
    /** Deletes a machine with its data, and resolves to whether there was one. */
    dropMachine(name: string, options?: DropOptions): Promise<boolean>;
    /** Ends all calls and streams, or only the streams of a view. Later calls are refused. */
    close(): Promise<void>;
    private checkOpen;
    private stream;
}
