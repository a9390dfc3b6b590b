export declare const isNode: boolean;
/**
 * A page has one user and six connections to a node. A server may have many of both, and one that
 * renders pages may have a document too.
 */
export declare const isBrowser: boolean;
export declare const isWindows: () => boolean;
/** Loads a module of Node in ways that bundlers ignore. Rejects if a sandbox objects. */
export declare function loadModule<T>(name: string): T | Promise<T>;
/** Returns seconds on a clock that nobody sets. */
export declare const now: () => number;
/** A time on both clocks, because the clock of now may stop while the host sleeps. */
export interface Moment {
    readonly time: number;
    readonly date: number;
}
export declare const moment: () => Moment;
/** Returns the seconds since a moment, by the clock that has advanced more. */
export declare const ageOf: ({ time, date }: Moment) => number;
/** Returns the delay for setTimeout of some seconds, which may be Infinity. */
export declare const delayOf: (seconds: number) => number;
/** Calls a function after the promise callbacks that are due, where a runtime can without delay. */
export declare const afterCallbacks: (run: () => void) => void;
/** Returns 128 random bits as text. */
export declare function randomId(): string;
/** Reports whether an error says that an address has taken no connection. */
export declare const isUnreached: (error: unknown) => boolean;
/** Reports whether a request has failed on a connection that had been idle for long. */
export declare const wasIdle: (error: unknown) => boolean;
/** Reports whether an error of fetch proves that no request has left. Browsers do not tell. */
export declare function isUnsent(error: unknown): boolean;
/** Resolves after some seconds, or as soon as a signal is aborted. */
export declare function sleep(seconds: number, signals: (AbortSignal | undefined)[]): Promise<void>;
/**
 * Calls a function when a signal is aborted, until the result is called. It adds one listener to
 * a signal, because Node warns of a leak from the eleventh on.
 */
export declare function onAbort(signal: AbortSignal | undefined, listener: () => void): () => void;
/** Reports whether an error says that a certificate is not of an authority that Node trusts. */
export declare function isOfOtherAuthority(cause: unknown): boolean;
/**
 * Reports whether an error says that TLS cannot be set up: one side does not accept the other's
 * certificate, or the port is not for TLS. Browsers do not tell.
 */
export declare function isHandshakeFault(error: unknown): boolean;
