/** The part of an AbortSignal that requests use. */
export interface Signal {
    readonly aborted: boolean;
    addEventListener(type: "abort", listener: () => void): void;
    removeEventListener(type: "abort", listener: () => void): void;
}
/** A signal that is its own controller. On Node, an AbortController costs many times as much. */
export declare class Stop implements Signal {
    aborted: boolean;
    private listeners;
    abort(): void;
    addEventListener(_: "abort", listener: () => void): void;
    removeEventListener(_: "abort", listener: () => void): void;
}
/**
 * Calls a function when a signal is aborted, until the result is called. It adds one listener to
 * an AbortSignal, because Node warns of a leak from the eleventh on.
 */
export declare function onAbort(signal: Signal | undefined, listener: () => void): () => void;
