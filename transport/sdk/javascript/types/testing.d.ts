import type { Client } from "./index.js";
export interface MachineOptions {
    /** Further flags of the node, such as `["--config", "test.ini"]`. */
    flags?: readonly string[];
    /** A path, or a name in `PATH`: "tidelock" by default. */
    program?: string;
    /** The seconds that the node has to become ready: 60 by default. */
    timeout?: number;
}
/** An empty machine on a node of its own, which runs until `close`, or until this process ends. */
export interface Machine {
    /** The address for a client. */
    readonly url: string;
    /** The address of the script's routes. */
    readonly routesUrl: string;
    /** A client without a user. */
    readonly client: Client;
    /** The log of the node so far, with what the script has printed. */
    readonly log: string;
    /** Returns a token for which the script sees this `ctx.user()` and `ctx.claims()`. */
    token(user: string, claims?: object): string;
    /** Returns a client with such a token. */
    asUser(user: string, claims?: object): Client;
    /** Closes the clients of this object, stops the node, and removes its data. */
    close(): Promise<void>;
}
/** The node has not started. The message has its own. */
export declare class StartError extends Error {
    name: string;
}
/** Starts a node with a script, and waits for it, or throws `StartError`. */
export declare function startMachine(script: string | URL, options?: MachineOptions): Promise<Machine>;
/** Calls a function with an empty machine, and closes the machine however the function ends. */
export declare function withMachine<T>(script: string | URL, use: (machine: Machine) => T | Promise<T>, options?: MachineOptions): Promise<T>;
