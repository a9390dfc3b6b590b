import { type Signal } from "./signals.js";
/** The code of the error for a proxy that node:http cannot use. Node has the same. */
export declare const BAD_PROXY = "ERR_PROXY_INVALID_CONFIG";
/** It is Node, or a runtime that imitates Node. */
export declare const isNode: boolean;
/**
 * Deno, Bun and edge runtimes name themselves as the user agent. Node 18 and 20 have none, and
 * jsdom sets that of a browser. A page in Electron has the network of its browser.
 */
export declare const isNodeItself: boolean;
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
/** Returns an id by which a node's log names a request. It is cheaper than randomId. */
export declare const requestId: () => string;
/** Reports whether an error says that an address has taken no connection. */
export declare const isUnreached: (error: unknown) => boolean;
/** Reports whether a request has failed on a connection that had been idle for long. */
export declare const wasIdle: (error: unknown) => boolean;
/** Reports whether an error proves that no request has left. Browsers do not tell. */
export declare function isUnsent(error: unknown): boolean;
/** Resolves after some seconds, or as soon as a signal is aborted. */
export declare function sleep(seconds: number, signals: (Signal | undefined)[]): Promise<void>;
/** Returns the next step after an error of TLS, as the end of a message. */
export declare function remedyFor(cause: unknown): string;
/**
 * Reports whether an error says that no connection can be set up: one side does not accept the
 * other's certificate, the port is not for TLS, or the proxy is unusable. Browsers do not tell.
 */
export declare function isSetupFault(error: unknown): boolean;
