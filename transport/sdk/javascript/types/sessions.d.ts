import { type Moment } from "./platform.js";
/**
 * Begins the keys that a client makes up. Only an Unknown hands one out, so whoever passes one in
 * repeats a command that may have been applied. Both packages use the same forms.
 */
export declare const OWN_KEY = "tidelock:";
export declare const SESSION_KEY: string;
export declare const DROP_KEY: string;
/** The place of a command in a session. */
export interface Ticket {
    readonly session: Session;
    readonly seq: number;
    /** No copy of the command was sent before. Undefined: the ticket comes from a key. */
    readonly issued?: Moment;
    /** The cluster had not accepted the command's token within the idle time of the session. */
    readonly isUntried?: boolean;
}
/** Numbers commands. All up to done are settled, and settled has those above done that are. */
export declare class Session {
    readonly name: string;
    private idle;
    private readonly window;
    readonly isOrdered: boolean;
    private keep;
    readonly stamp: number;
    done: number;
    /** It is gone, or keeps the result of a command that ended as Unknown. */
    isRetired: boolean;
    /** The last token that the cluster has accepted for the session. */
    token: string;
    private last;
    private readonly settled;
    private seen;
    /**
     * If it is ordered, the cluster can apply the commands of a batch in their order. After its last
     * use, it lasts for idle seconds, and most likely for keep seconds.
     */
    constructor(name: string, idle?: number, window?: number, isOrdered?: boolean, keep?: number);
    /** Records that the cluster has just had the session, and has accepted a token for it. */
    touch(token: string): void;
    /** Records that the cluster may have lost the session, so a new one has to replace it. */
    doubt(): void;
    /** Reports whether new commands fit in. mayExpire: their node can say that they have not run. */
    hasRoom(commands: number, mayExpire: boolean): boolean;
    /** Whether nobody will ask for one of its results. */
    get isUnneeded(): boolean;
    /** Gives commands their tickets. */
    number(commands: readonly {
        ticket: Ticket | undefined;
    }[], token: string): void;
    /** Lets the cluster drop the result of a command. */
    settle(seq: number): void;
}
/** The cluster does not compare the commands of a ticket, so its key has their digest. */
export declare const keyOf: ({ session, seq }: Ticket, digest: string) => string;
/** Reads what keyOf returns. Its session confirms nothing, and takes no new commands. */
export declare function ticketIn(key: string): Ticket | undefined;
