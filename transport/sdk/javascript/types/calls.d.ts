import type { Caller } from "./caller.js";
import type { Dispatcher } from "./dispatch.js";
import type { Machine } from "./machines.js";
import type { Reading } from "./nodes.js";
import type { Args, CallOptions, CreateOptions, DropOptions, QueryOptions } from "./options.js";
import type { Settings } from "./options.js";
import type { Starts } from "./starts.js";
import { type WaitClaim } from "./tabs.js";
import type { Tokens } from "./tokens.js";
export declare class Calls {
    private readonly settings;
    private readonly dispatcher;
    private readonly tokens;
    private readonly starts;
    private readonly claim;
    private readonly outcomes;
    private readonly limits;
    constructor(settings: Settings, dispatcher: Dispatcher, tokens: Tokens, closed: AbortSignal, starts: ReadonlyMap<string, Starts>, claim: WaitClaim);
    query(machine: Machine, name: string, args: Args, options?: QueryOptions, reading?: Reading, caller?: Caller): Promise<unknown>;
    /** The command has its place in the order when this returns its promise. */
    command(machine: Machine, name: string, args: Args, options?: CallOptions): Promise<unknown>;
    create(machine: Machine, options: CreateOptions): Promise<boolean>;
    /** Drops the machine by its id, so that no repetition drops a later one of the name. */
    drop(machine: Machine, options: DropOptions): Promise<boolean>;
    /** Resolves to undefined if there is no such machine. */
    private idOf;
    /** Carries out a call that creates or drops a machine. */
    private change;
    private limitOf;
    /** Waits until a command is worth sending again. Resolves to the end, unless that has come. */
    private awaitEvent;
    /**
     * Makes attempts until one is final, or the time is up. Later commands wait for that. A wait is a
     * part of its command, which is the whole, and has the user of that.
     */
    private repeat;
    private setKey;
}
