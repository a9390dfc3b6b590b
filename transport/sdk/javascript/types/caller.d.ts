import { Problem } from "./answers.js";
import type { Identities } from "./identities.js";
export declare class Caller {
    private readonly isOfPages;
    /** The last token that it has admitted. */
    token: string | undefined;
    /** It has admitted a token that may be another user's. */
    mayHaveChanged: boolean;
    /** Returns the token with which a user has sent the Unknown that the call repeats. */
    earlier: ((user: string) => string | undefined) | undefined;
    private rejected;
    /** A loop over pages goes on when one token that names no user replaces another. */
    constructor(isOfPages?: boolean);
    /** Records that a token was answered with 401. */
    reject(token: string): void;
    /** Gives the call the identity of a token, unless it has one. Returns the call's last token. */
    bind(token: string): string;
    /** Returns the token for an attempt: the offered one, or else the last one. */
    admit(offered: string, mayApplyTwice: boolean, identities: Identities): string | Promise<string | Problem>;
    /** A token counts as the renewal of a rejected one if either names no user. */
    private mayReplace;
}
export declare function userChanged(what: "call" | "stream"): Problem;
