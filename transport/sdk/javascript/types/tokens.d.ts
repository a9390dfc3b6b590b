import { Problem } from "./answers.js";
import type { Settings } from "./options.js";
/** Gets the token for an attempt. */
export declare class Tokens {
    private readonly settings;
    private pending;
    constructor(settings: Settings);
    /**
     * Runs where the caller does, so on a server a token function may read the user from its context.
     * The calls of a page share one that is under way.
     */
    current(signal: AbortSignal | undefined): string | Problem | Promise<string | Problem>;
}
