import { Problem } from "./answers.js";
import { type Machine } from "./machines.js";
import { type Nodes } from "./nodes.js";
import type { Settings } from "./options.js";
/** It is "unknown" if a proxy hides the route by which the nodes tell. */
export declare type Likeness = "same" | "other" | "unknown";
export declare class Identities {
    private readonly settings;
    private readonly nodes;
    private readonly machine;
    private readonly closed;
    /** By issuerOf. */
    private readonly answers;
    /** By token, because the rejection of one token says nothing about another. */
    private readonly questions;
    constructor(settings: Settings, nodes: Nodes, machine: Machine, closed: AbortSignal);
    /** Makes at most one attempt to ask a node, with the next token. */
    compare(first: string, next: string): Promise<Likeness | Problem>;
    /** Is compare by the last answer, however old. That suffices to keep showing a value. */
    guess(first: string, next: string): Likeness;
    /** Gets an answer for guess in the background, unless there is one. */
    prepare(token: string): void;
    private namesFor;
    private ask;
}
