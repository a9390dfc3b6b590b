import { Problem } from "./answers.js";
import type { Caller } from "./caller.js";
import type { Identities } from "./identities.js";
import type { Settings, Token } from "./options.js";
declare type Asked = string | Problem | Promise<string | Problem>;
/** A token, with the results of userOf and loginOf. */
export interface Parsed {
    readonly token: string;
    readonly user: string;
    readonly login: string;
}
export declare const parse: (token: string) => Parsed;
/** Gets the token for an attempt, and notices when the user of the whole client changes. */
export declare class Tokens {
    private readonly settings;
    readonly identities: Identities;
    /** The client has one user at a time. On a server, a token function may give each caller's. */
    isOfPage: boolean;
    /** The last token of the whole client, if there is one and it is known. */
    last: Parsed | undefined;
    /** Is last, unless the source has been set since. */
    present: Parsed | undefined;
    /** How often the source has been set. */
    version: number;
    private given;
    private pending;
    /** The token function has last answered without waiting for anything. */
    private isCached;
    private readonly listeners;
    private poll;
    constructor(settings: Settings, identities: Identities, source: Token | undefined);
    get source(): Token | undefined;
    set source(source: Token | undefined);
    /** Reports whether the next token may be another than an earlier result of current. */
    mayDifferFrom(token: string | Problem): boolean;
    /** The seconds for which the client waits for a token. */
    get patience(): number;
    /**
     * Runs where the caller does, so on a server a token function may read the user from its context.
     * The calls of a page share one that is under way.
     */
    current(signal: AbortSignal | undefined): Asked;
    /**
     * Is current for an attempt. A run that began before the call may have read an earlier tenant,
     * and the next run a later one, so the call needs the same identity from both. Runs must not
     * overlap, because each may use up a refresh token.
     */
    forCall(caller: Caller): Asked;
    /** Brings the user of a page up to date, unless that takes time. */
    refresh(): Promise<unknown> | undefined;
    /** Calls a function soon after the user may have changed, until the result is called. */
    listen(listener: () => void): () => void;
    private planPoll;
    private askForPage;
    /** Records the token of the whole client. A function that fails says nothing about the user. */
    private note;
    /** Calls the listeners, but not at once, because React may be rendering. */
    private announce;
}
export {};
