/**
 * Returns a text that is equal for the tokens of one user. Nothing is verified, so it must not give
 * one token the rights of another. A token of an unknown form is a user of its own.
 */
export declare const userOf: (token: string) => string;
/** Returns a text that is equal for a token and its mere renewals. */
export declare const loginOf: (token: string) => string;
/** Keeps the results of a function of tokens. Reading a JWT costs more than the rest of a call. */
export declare function remembered<T>(parse: (token: string) => T): (token: string) => T;
/** Reports whether a token is a JSON Web Token with a subject. */
export declare const hasClaims: (token: string) => boolean;
/** Returns a text that is equal for tokens that agree in some claims. It needs hasClaims. */
export declare function valuesOf(token: string, names: readonly string[]): string;
