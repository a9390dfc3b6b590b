/**
 * Returns a text that is equal for the tokens of one user. Nothing is verified, so it must not give
 * one token the rights of another. A token of an unknown form is a user of its own.
 */
export declare function userOf(token: string): string;
