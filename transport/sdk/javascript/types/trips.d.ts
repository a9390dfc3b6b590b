import type { Answer } from "./answers.js";
import { type Attempt, type Flight } from "./lanes.js";
import type { Node } from "./nodes.js";
import { Stop } from "./signals.js";
export declare class Trip {
    readonly node: Node;
    readonly first: Flight;
    readonly flights: Flight[];
    readonly limit: Stop;
    /** The caller of an attempt has left, so the response may go on after all have their answers. */
    isAbandoned: boolean;
    private bytes;
    constructor(node: Node, first: Flight);
    get isShared(): boolean;
    /** Whether any further flight that may share would fit. */
    get hasRoom(): boolean;
    add(flight: Flight): void;
}
/** Reports whether a flight may share a request. A token that names no user is for a proxy. */
export declare const mayShare: (flight: Flight) => boolean;
/** Ends an attempt, and its request if that goes on only for callers who have left. */
export declare function answer(attempt: Attempt, got: Answer): void;
