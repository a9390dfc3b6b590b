import { Refused } from "./errors.js";
import type { Hub, Subscription } from "./hub.js";
import type { Starting, Starts } from "./starts.js";
import { type Tokens } from "./tokens.js";
/** What a stream has of its client. */
export interface Source {
    readonly hub: Hub;
    readonly tokens: Tokens;
    readonly starts: Starts;
    /** The signal of the client, and that of the view if there is one. */
    readonly closed: readonly AbortSignal[];
}
/**
 * Fills a subscription. It connects only while a reader or a command waits, and once for a new
 * watch. So the client has no reference to a stream that is never read, once that has a position.
 */
export declare class Feed implements Starting {
    private readonly source;
    private readonly s;
    private readonly signal;
    private readonly hasOnStatus;
    lacksToken: boolean;
    /** Why it is offline, until it is online again. */
    outage: Refused | undefined;
    /** It has had no valid token for Tokens.patience. */
    isLockedOut: boolean;
    /** What has ended it, until the reader takes that. */
    failure: {
        error: unknown;
    } | undefined;
    private readonly ended;
    private readonly forReaders;
    private readonly forRun;
    /** The last token that it has admitted. */
    private own;
    /** Tokens.version, when it has last asked for a token, and when it has asked for own. */
    private askedVersion;
    private ownVersion;
    /** The last token of its user and what gave that, until a node rejects the token. */
    private last;
    /** How long a reader has waited for a valid token. */
    private tokenSeconds;
    /** For so long, a proxy has not found the route of its first request. */
    private routeSeconds;
    private isRead;
    private unreadUntil;
    private failures;
    private wasServed;
    private hasRenewed;
    /** When it was made, or has last been served. */
    private servedAt;
    /** The addresses that have taken no connection in this attempt. */
    private skipped;
    private stops;
    /** The first entry that a watch without a position may have to report as lost. */
    private first;
    constructor(source: Source, s: Subscription, signal: AbortSignal | undefined, hasOnStatus: boolean);
    get isOnline(): boolean;
    get isEnded(): boolean;
    /** Whether the reader may take a message. */
    get hasItem(): boolean;
    /** Records that the stream has a reader, and checks it. */
    beginReading(): void;
    /** Waits for news, at most some seconds. */
    wait(seconds: number): Promise<void>;
    /** Ends the waits of all readers. */
    announce(): void;
    /** Ends the stream, and drops what is unread. Only the first call counts. */
    end(failure?: {
        error: unknown;
    }): void;
    wake(): void;
    giveUp(): void;
    /** Ends the stream if its signal, its client or its user says so. */
    private check;
    /** Whether the client may have a token that the stream has yet to admit. */
    private get isInDoubt();
    private get isWanted();
    /** Is called when the hub has delivered something, or has detached the subscription. */
    private hear;
    /**
     * Runs until the stream ends. All its steps have the asynchronous context of the stream's maker,
     * whoever reads, so a token function that takes the user from there always gives the same one.
     */
    private run;
    /**
     * A stream that is made before any login belongs to the user at its first read. While the token
     * function fails, the stream goes on with its last token.
     */
    private token;
    /** Stops using a token. Resolves to why the stream cannot go on with the next one. */
    private changeLogin;
    /** Moves an attached stream from a token to the client's present one, and resolves to that. */
    private review;
    /** Resolves when the subscription is detached again. */
    private connect;
    /** Reports whether an attempt goes on at another address. It may dial all of a name. */
    private maySkip;
    /** Waits for the next attempt, or ends the stream. */
    private recover;
    private listen;
    private unlisten;
}
