import type { Client } from "./client.js";
import type { TidelockError } from "./errors.js";
import { type Args, type ReadLevel } from "./options.js";
export interface UseFollowOptions {
    read?: ReadLevel;
    /** Follows nothing, and stays `loading`. */
    skip?: boolean;
}
/** The state of a followed query. While it is `offline`, `value` is the last result. */
export declare type Followed<T> = {
    readonly offline: boolean;
} & ({
    readonly loading: true;
    readonly value: undefined;
    readonly error: undefined;
} | {
    readonly loading: false;
    readonly value: T;
    readonly error: undefined;
} | {
    readonly loading: false;
    readonly value: undefined;
    readonly error: TidelockError;
});
/**
 * Returns the newest result of a query. It begins again as `loading` when the user, the client, the
 * machine, the name or the content of the arguments changes. On a server it is `loading`, and sends
 * nothing.
 */
export declare function useFollow<T = any>(client: Client, name: string, args?: Args, options?: UseFollowOptions): Followed<T>;
