import { Problem } from "./answers.js";
import { type Attempt, type Flight, Lane, type SessionFor } from "./lanes.js";
import type { Call } from "./wire.js";
/** The commands of a user that have not ended, the oldest first. */
export declare class Sequence extends Lane {
    /** Each has its last attempt. */
    private readonly calls;
    get isEmpty(): boolean;
    /** A further attempt of a command keeps its place. */
    add(attempt: Attempt): void;
    remove(call: Call): void;
    hasSlot(): boolean;
    take(sessionFor: SessionFor): Flight | undefined;
}
/**
 * Passes on the first attempts of commands in the order in which the commands were started.
 *
 * Until a command has a token, it may be of any user, so all later ones wait. On a server, one
 * user's token function must not stop the others. So such a command becomes late after a while,
 * and is refused if one of its own user has passed it by the time its token comes.
 */
export declare class Entrance {
    private readonly enter;
    /** The commands that have begun and not ended. The Dispatcher counts them. */
    commands: number;
    private count;
    private readonly starts;
    private arrivals;
    /** The newest command, until starts has to list it. Most have their token at once. */
    private unlisted;
    /** Those of starts that pause after their token function has failed, and what wakes each. */
    private readonly paused;
    private readonly late;
    /** The number of each user's newest command that has passed a late one. */
    private readonly newest;
    private timer;
    constructor(enter: (attempt: Attempt, user: string) => void);
    begin(call: Call): void;
    private list;
    /** Takes the attempt of a command that is in no Sequence. Returns why it cannot be sent. */
    arrive(attempt: Attempt): Problem | undefined;
    /**
     * A command keeps its place while the token function fails for all. Once a later command has a
     * token, it asks once more without a pause, and becomes late if that fails too.
     */
    lacksToken(call: Call, wake: (() => void) | undefined): void;
    /** Makes a command late if it has had no token yet. */
    private letPass;
    end(call: Call): void;
    private drain;
    private wakePaused;
    private pass;
    /** Makes the commands late that have held up another for too long. */
    private tick;
}
