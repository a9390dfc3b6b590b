import { Problem } from "./answers.js";
import type { Settings, Token } from "./options.js";
declare type Asked = string | Problem | Promise<string | Problem>;
/** Gets the token for an attempt, and notices when the user of the whole client changes. */
export declare class Tokens {
    private readonly settings;
    /** The client has one user at a time. On a server, a token function may give each caller's. */
    isOfPage: boolean;
    /** The user of the whole client, if there is one and it is known. */
    user: string | undefined;
    private given;
    private last;
    private pending;
    /** The token function has last answered without waiting for anything. */
    private isCached;
    private readonly listeners;
    private poll;
    constructor(settings: Settings, source: Token | undefined);
    get source(): Token | undefined;
    set source(source: Token | undefined);
    /** The seconds for which the client waits for a token. */
    get patience(): number;
    /**
     * Runs where the caller does, so on a server a token function may read the user from its context.
     * The calls of a page share one that is under way.
     */
    current(signal: AbortSignal | undefined): Asked;
    /** Brings the user of a page up to date, unless that takes time. */
    refresh(): Promise<unknown> | undefined;
    /** Calls a function soon after the user may have changed, until the result is called. */
    listen(listener: () => void): () => void;
    private planPoll;
    private askForPage;
    /** Records the token of the whole client. A function that fails says nothing about the user. */
    private note;
}
export {};
