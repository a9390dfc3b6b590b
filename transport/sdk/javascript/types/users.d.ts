/**
 * Returns a text that is equal for the tokens of one user. Nothing is verified, so it must not give
 * one token the rights of another. A token of an unknown form is a user of its own.
 */
export declare function userOf(token: string): string;
/** Keeps a call with the user of its first token. The cluster keeps the keys of users apart. */
export declare class Caller {
    private token;
    private rejected;
    /** Records that a token was answered with 401. */
    reject(token: string): void;
    /**
     * Reports whether the call may be sent with a token. One that replaces a rejected token counts as
     * its renewal if either names no user, and if another user could not apply the call again.
     */
    admit(token: string, mayApplyTwice: boolean): boolean;
}
