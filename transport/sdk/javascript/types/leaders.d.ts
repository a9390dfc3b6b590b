import type { Problem } from "./answers.js";
import type { Machine } from "./machines.js";
import type { Node, Nodes } from "./nodes.js";
export declare class Leaders {
    private readonly nodes;
    private readonly closed;
    private readonly followed;
    private readonly shunned;
    /** The last question to each node. Its time is infinite while it is under way. */
    private readonly asked;
    constructor(nodes: Nodes, closed: AbortSignal);
    /** Returns the node for the next call that the leader of a machine must answer. */
    of(machine: Machine): Node;
    /** Records that a follower has named the leader of a machine. */
    note(machine: Machine, follower: Node, id: string): void;
    /** Stops following a node at which a request for a machine has failed. */
    leave(node: Node, machine: Machine, problem: Problem): void;
    /** Reports whether it has found the leader. Another cluster has nodes with the same ids. */
    private follow;
    private isShunned;
    private isDue;
    private ask;
}
