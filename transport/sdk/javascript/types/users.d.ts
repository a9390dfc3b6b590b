/**
 * Returns a text that is equal for the tokens of one user. Nothing is verified, so it must not give
 * one token the rights of another. A token of an unknown form is a user of its own.
 */
export declare function userOf(token: string): string;
/** Returns a text that is equal for a token and its mere renewals. */
export declare function loginOf(token: string): string;
/** Reports whether a token is a JSON Web Token with a subject. */
export declare const hasClaims: (token: string) => boolean;
/** Returns a text that is equal for tokens that agree in some claims. It needs hasClaims. */
export declare function valuesOf(token: string, names: readonly string[]): string;
