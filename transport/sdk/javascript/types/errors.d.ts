/** A request has no result. */
export declare class TidelockError extends Error {
    /** The error of the API, or the one that the script passed to `fail`. */
    readonly code: string;
    /** Repeats the command when it is passed as `key`. */
    readonly key: string | undefined;
    constructor({ error, message }: {
        error: string;
        message?: string;
    }, key?: string);
}
/** The request has changed nothing. */
export declare class Refused extends TidelockError {
    readonly name = "Refused";
}
/** The command may have been applied. It is safe to repeat it with `this.key`. */
export declare class Unknown extends TidelockError {
    readonly name = "Unknown";
    readonly key: string;
}
