import { type ErrorLine, type Problem } from "./answers.js";
import { type Machine } from "./machines.js";
import { type Node, type Nodes, type Reading } from "./nodes.js";
import type { Settings } from "./options.js";
import type { Senders } from "./order.js";
import { Claim } from "./tabs.js";
/** The data of an event of POST /v1/streams. */
export interface Message extends Partial<ErrorLine> {
    stream: number;
    id: string;
    event?: string;
    value?: unknown;
    from?: number;
    to?: number;
}
/** A stream and what its reader has yet to take. */
export declare class Subscription {
    readonly machine: Machine;
    readonly kind: "follow" | "watch" | "watch_keys";
    readonly name: string;
    readonly args: string | undefined;
    readonly reading: Reading | undefined;
    after: string | undefined;
    group: Group | undefined;
    /** It has had a message since it was attached. */
    isServed: boolean;
    /** Why it was detached. */
    problem: Problem | undefined;
    /** An owner that a node has refused. It is tried alone, or each attempt would restart others. */
    refused: string | undefined;
    /** The first entry whose events a watch without a position may have missed. */
    lostFrom: number | undefined;
    /** The nodes at which it has failed since it was last served. */
    readonly failedAt: Set<Node>;
    /** The node that serves a watch of keys. Other streams have none. */
    node: Node | undefined;
    wake: () => void;
    readonly length: number;
    private unread;
    private unreadLength;
    /** The messages before unread, the last one first. */
    private taken;
    /** The position before the first unread message, while there is such a message. */
    private readUpTo;
    constructor(machine: Machine, kind: "follow" | "watch" | "watch_keys", name: string, args: string | undefined, reading: Reading | undefined, after: string | undefined);
    get hasUnread(): boolean;
    get isFull(): boolean;
    /** Records a message, whose text has a length. */
    put(message: Message, length: number): void;
    take(): Message | undefined;
    /** Drops the unread messages, and lets the next request begin before them. */
    rewind(): void;
    drop(): void;
    line(token: string | undefined, isNamed: boolean): string;
}
/** The streams that share a connection. It is mixed if they have several owners. */
interface Group {
    /** The newest token, with which the streams of a page go on. */
    token: string;
    /** That of all members. Undefined: it is named. */
    machine: Machine | undefined;
    /** The node that serves the group's watches of keys. */
    node?: Node;
    /** See Hub.merge. */
    credit: number;
    /** Each with its owner: the login on a page; the token on a server, where it may be forged. */
    readonly members: Map<Subscription, string>;
    length: number;
    connection?: Connection;
    /** On a page, its place among the streams of all tabs. */
    claim?: Claim;
    /** A member is not on the connection yet. */
    isDue: boolean;
    /** Each replaces the connection. They are found by their delay. */
    readonly timers: Map<number, ReturnType<typeof setTimeout>>;
}
/** A request. Its set of streams is fixed, so a change of the group replaces it. */
interface Connection {
    readonly node: Node;
    readonly members: (Subscription | undefined)[];
    /** The owner of all members. Undefined: each line has its own token. */
    readonly owner: string | undefined;
    readonly limit: AbortController;
    /** Streams that end together return together. */
    jitter?: number;
    /** The positions of the members that have had no message yet. */
    readonly unheard: Set<number>;
    /** The positions of the members for which the node may have more at once. */
    readonly behind: Set<number>;
    readonly began: number;
    /** The stamp of the request. */
    readonly sent: number;
    /** The number of members that the node has ended. */
    ended: number;
}
/** Connects streams. After a failure it detaches them, and their readers attach them again. */
export declare class Hub {
    private readonly settings;
    private readonly nodes;
    private readonly senders;
    private readonly groups;
    constructor(settings: Settings, nodes: Nodes, senders: Senders);
    areAllWrong(since: number): boolean;
    attach(s: Subscription, token: string): void;
    detach(s: Subscription, problem?: Problem): void;
    /** Returns a group with room. It prefers one of the owner, as quotas count connections. */
    private find;
    /** Reports whether a node, by default any, takes a named group. */
    private mayName;
    private namingNodes;
    /** Returns a named group that is about to connect. A new one may take over others. */
    private findNamed;
    /**
     * Moves the streams of some groups, the oldest first, into a new one that has room for another.
     *
     * All groups gain the same credit, until one has as much as it has streams. That one moves, with
     * the newer ones. So a large group moves only after small ones have cost as much. This is
     * Greedy-Dual of Mathieu and others, "Competitive data-structure dynamization".
     */
    private merge;
    private disband;
    /** A named group avoids the nodes at which its streams have failed, and then busy ones. */
    private nodeFor;
    /** Lets the next attempt of a stream go to another node. */
    private leave;
    /**
     * Plans a new request for a group that has changed. The old one must answer or fail first, and
     * its slow streams get some time. Otherwise frequent changes would keep the client at a quiet
     * node, or a slow query from ever answering. A mixed request also gets some time, because the
     * next one counts in the quota of each of its users.
     */
    private reconnect;
    private plan;
    private connect;
    /** Marks a node as unable to serve a request, whose streams connect again at once. */
    private split;
    private request;
    private deliver;
    /** Ends a request that has caught up, if other tabs need the connection, and plans the next. */
    private giveWay;
}
export {};
