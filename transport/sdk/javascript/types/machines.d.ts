/** A machine. A name may have several of these, if a view has outlasted MAX_MACHINES others. */
export declare class Machine {
    readonly name: string;
    readonly path: string;
    readonly isOwn: boolean;
    /** The highest log index of a result. */
    index: number;
    /** Selects its node; see Nodes.of. */
    place: number;
    /** path follows /v1. The client's own machine is the one that the client was made for. */
    constructor(name: string, path: string, isOwn: boolean);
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
