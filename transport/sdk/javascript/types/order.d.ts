import { Problem } from "./answers.js";
import { type Attempt, type Flight, Lane, type SessionFor } from "./lanes.js";
import type { Call } from "./wire.js";
export declare const SHORT_HOLD_SECONDS = 1;
/** The commands of a user that have not ended, the oldest first. */
export declare class Sequence extends Lane {
    /** Each has its last attempt. */
    private calls;
    /** The number of commands that have left this copy of calls. */
    private removed;
    get isEmpty(): boolean;
    get attempts(): Iterable<Attempt>;
    /** A further attempt of a command keeps its place. Its pause behind earlier ones is queueing. */
    add(attempt: Attempt): void;
    remove(call: Call): void;
    hasSlot(): boolean;
    take(maxLength: number, sessionFor: SessionFor): Flight | undefined;
}
/** Notices whether the tokens of a client are of several users. A call without a token has none. */
export declare class Senders {
    areSeveral: boolean;
    private last;
    note(token: string): void;
}
/**
 * Passes on the first attempts of commands in the order in which the commands were started.
 *
 * Until a command has a token, it may be of any user, so all later ones wait. But one user's token
 * function must not make the commands of others fail. So a command goes ahead:
 *
 *  - at Limit.holdEnd, but not before MIN_HOLD_SECONDS.
 *  - after SHORT_HOLD_SECONDS, if the token function of the earlier command still fails.
 *  - once the earlier command has held any for SHORT_HOLD_SECONDS, if the client has had several
 *    users. A command whose own token took more than SLOW_TOKEN_SECONDS waits SHORT_HOLD_SECONDS
 *    itself, as the two tokens may come from one renewal.
 *
 * A command is refused if one of its own user has gone ahead by the time its token comes.
 */
export declare class Entrance {
    private readonly senders;
    private readonly enter;
    /** The commands that have begun and not ended. The Dispatcher counts them. */
    commands: number;
    private count;
    private readonly starts;
    private arrivals;
    /** The newest command, until starts has to list it. Most have their token at once. */
    private unlisted;
    /** The numbers of the commands that have left starts without a token, the oldest first. */
    private readonly late;
    /** The number of each user's newest command that has gone ahead of one without a token. */
    private readonly newest;
    private timer;
    private tickAt;
    constructor(senders: Senders, enter: (attempt: Attempt, user: string) => void);
    begin(call: Call): void;
    private list;
    /** Takes the attempt of a command that is in no Sequence. Returns why it cannot be sent. */
    arrive(attempt: Attempt): Problem | undefined;
    /** Records that a command pauses after its token function has failed. wake ends that pause. */
    lacksToken(call: Call, wake: (() => void) | undefined): void;
    end(call: Call): void;
    /** Passes on the commands that wait for no earlier one. */
    private drain;
    private release;
    private pass;
    /** Forgets the commands that are ahead of none any more. */
    private trimNewest;
    /** Makes sure that tick runs by a time, and within TICK_SECONDS. */
    private planTick;
    /** Lets the commands go ahead that can wait no longer, each with the earlier ones of its user. */
    private tick;
    private holdEnd;
}
