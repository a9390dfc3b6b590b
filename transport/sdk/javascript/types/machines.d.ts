import type { Reply } from "./http.js";
/** Returns a number that orders events. The clock of a page is too coarse for that. */
export declare const stamp: () => number;
/** Where an answer comes from. */
export interface Origin {
    /** The stamp of its request. */
    readonly sent: number;
    /** The history of the machine, if the answer states one. */
    readonly history?: string;
    /** Its node may be behind the leader. */
    readonly mayLag?: boolean;
}
/** A machine. A name may have several of these, if a view has outlasted MAX_MACHINES others. */
export declare class Machine {
    readonly name: string;
    readonly path: string;
    readonly isOwn: boolean;
    /** The highest log index of a result in the present history. */
    index: number;
    /** Indexes and sessions from before this stamp may be those of a replaced machine. */
    forgottenAt: number;
    /** Selects its node; see Nodes.of. */
    place: number;
    /** The number of nodes that its stale and bounded reads have left; see Nodes.ofLocalReads. */
    skips: number;
    /** It changes when the machine is restored, recovered, or dropped and created again. */
    private history;
    private learnedAt;
    private former;
    private forgottenIndex;
    /** path follows /v1. The client's own machine is the one that the client was made for. */
    constructor(name: string, path: string, isOwn: boolean);
    /** Returns the history of the machine that a response states. */
    historyIn({ headers }: Reply): string | undefined;
    /** Returns the history from which a caller's index most likely comes. */
    historyOf(index: number): string | undefined;
    /** Records the history and the index of an answer, unless the answer is out of date. */
    note({ sent, history, mayLag }: Origin, index?: number): void;
    /** Forgets the machine if a request, with the stamp sent, has not found it. */
    noteError(sent: number, { error, status }: {
        error: string;
        status: number;
    }): void;
    forget(): void;
}
export declare class Machines {
    readonly own: Machine;
    /** The one that was used last is the last. */
    private readonly recent;
    constructor(name: string | undefined, path: string);
    /** Returns the machine of a name, or throws a TypeError. */
    get(name: string): Machine;
}
/** Returns a name that a machine can have, which is safe in a path. */
export declare function checkedMachine(name: unknown): string;
/** Removes the oldest keys beyond a number. */
export declare function trim(all: Map<string, unknown> | Set<string>, most: number): void;
