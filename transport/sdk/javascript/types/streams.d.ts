export interface NextOptions {
    /** The seconds after which `next` throws a `TimeoutError`. The stream goes on. */
    timeout?: number;
}
/** An iterator that goes on through any outage, and ends when its identity changes. */
export interface Stream<T> extends AsyncGenerator<T, void, undefined> {
    /** Whether a node serves the stream now. */
    readonly online: boolean;
    /** Resolves to the next item. It has no deadline, unless it is given one. */
    next(options?: NextOptions): Promise<IteratorResult<T, void>>;
    /** Ends the stream, and the loop that reads it. */
    close(): void;
}
/** What a command has emitted. A watch with `after: id` continues behind it. */
export interface Event<T = unknown> {
    kind: "event";
    id: string;
    index: number;
    topic: string;
    value: T;
}
/** A write to a key. The last three members are for maps within rows. */
export interface Change<T = unknown> {
    kind: "change";
    id: string;
    index: number;
    collection: string;
    key: string | number | Uint8Array;
    op: "put" | "del";
    value?: T;
    owner?: string | number | Uint8Array;
    cleared?: boolean;
    from?: string | number | Uint8Array;
}
/** Some events of the entries `first` to `last` are gone, so read the state again. */
export interface Lost {
    kind: "lost";
    id: string;
    first: number;
    last: number;
}
