/** A watch that no node has given a position yet. */
export interface Starting {
    /** Its token function has not given it a token yet. */
    readonly lacksToken: boolean;
    /** Tells it that commands have begun or ceased to wait. */
    wake(): void;
    /** Tells it that a command goes ahead, whose events it may miss. */
    giveUp(): void;
}
/** The starting watches of a machine. */
export declare class Starts {
    private readonly all;
    private readonly name;
    private count;
    /** Both are in the order of their numbers. */
    private readonly watches;
    private readonly holds;
    /** While it has watches, it is in all, under the name of its machine. */
    constructor(all: Map<string, Starts>, name: string);
    isAwaited(watch: Starting): boolean;
    add(watch: Starting): void;
    /** Records that a watch has a position, or has ended. */
    remove(watch: Starting): void;
    /**
     * Resolves when the present watches have begun, after some seconds, or when a signal is aborted.
     * A watch without a token gets only tokenSeconds. Commands are released in their order. It
     * returns undefined if there is nothing to wait for.
     */
    hold(seconds: number, tokenSeconds: number, signal: AbortSignal | undefined): Promise<void> | undefined;
    private get oldest();
    private giveUp;
    private wakeAll;
}
