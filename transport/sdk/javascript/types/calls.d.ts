import type { Dispatcher } from "./dispatch.js";
import type { Reading } from "./nodes.js";
import { type Args, type CallOptions, type Settings } from "./options.js";
import type { Starts } from "./starts.js";
import type { Tokens } from "./tokens.js";
declare type Signal = AbortSignal | undefined;
export declare class Calls {
    private readonly settings;
    private readonly dispatcher;
    private readonly tokens;
    private readonly closed;
    private readonly starts;
    /** The keys of the last commands that ended as Unknown, the oldest first. */
    private readonly unknownKeys;
    constructor(settings: Settings, dispatcher: Dispatcher, tokens: Tokens, closed: AbortSignal, starts: Starts);
    query(name: string, args: Args, signal: Signal, reading?: Reading): Promise<unknown>;
    command(name: string, args: Args, options?: CallOptions): Promise<unknown>;
    /** Waits until a command is worth sending again. Resolves to the end, unless that has come. */
    private awaitEvent;
    /** Makes attempts until one is final, or the time is up. Sets call.mayBeApplied. */
    private repeat;
    /** Returns the error of a call, and remembers the key of an Unknown for its repetition. */
    private errorOf;
}
export {};
