import { Problem } from "./answers.js";
import { Choice, type History } from "./histories.js";
import { type Address } from "./hosts.js";
import { type Reply } from "./http.js";
import { Leaders } from "./leaders.js";
import type { Machine } from "./machines.js";
import type { ClientOptions } from "./options.js";
import { Search } from "./search.js";
import { type Signal } from "./signals.js";
import { Uploads } from "./uploads.js";
declare type Fields = Record<string, string>;
export interface Request {
    method: string;
    /** Replaces the URL of the node. */
    url?: string;
    /** The path of the machine below /v1, and the rest. */
    machine: string;
    path: string;
    body?: string;
    headers: Fields;
    /** For how long the node may be quiet. */
    seconds: number;
    /** The time for the response to begin, if that is less. */
    firstSeconds?: number;
    /** Many users wait for it, so it gets no further time for its upload. */
    isShared?: boolean;
    /** Only a node of this history runs the request. */
    history?: string;
    /** See Outgoing. */
    mayConnect?: () => boolean;
}
export type { Reply };
/** One address of a URL: a node, a gateway, or a proxy in front of some. */
export declare class Node {
    readonly id: number;
    readonly url: string;
    readonly address: Address | undefined;
    private readonly fetcher;
    private readonly newSearch;
    private readonly choice;
    /** It has answered since the client has turned to it, so it is not on a host that is down. */
    isHeard: boolean;
    /** When it has last had a problem with wrongUrl. */
    wrongAt: number;
    /** When its address has last failed to take a connection. */
    unreachedAt: number;
    /** The last failure to set up TLS or a proxy for it. */
    mistake: {
        readonly message: string;
        readonly time: number;
    } | undefined;
    /** It has failed to answer, and has not answered a probe since. */
    isDown: boolean;
    /** As it has last stated it. */
    history: History | undefined;
    /** Its id in the cluster, as it has last stated it. Gateways state none. */
    raftId: string | undefined;
    /** Its last answer to a batch has said that it takes those of several users in one request. */
    hasBatches: boolean;
    /** See Outgoing. */
    wantsNewConnection: boolean;
    readonly uploads: Uploads;
    private aloneUntil;
    private sharedUntil;
    private recheckAt;
    private unnamedUntil;
    private search;
    private unmixedUntil;
    /**
     * id is unique in the client, and url ends with /v1. address is undefined if the URL has no name,
     * or if fetch resolves that. newSearch returns undefined if there is no other node.
     */
    constructor(id: number, url: string, address: Address | undefined, fetcher: ClientOptions["fetch"], newSearch: (node: Node, request: Request) => Search | undefined, choice: Choice);
    /** Whether it would refuse the client's requests, by its last answer. */
    get isStranger(): boolean;
    /** Whether several nodes answer at its address, as behind a load balancer. */
    get isShared(): boolean;
    /** Whether a request may state a machine's history. A proxy may allow a page no such header. */
    get takesHistory(): boolean;
    /** Returns the URL of a machine's path, and the address, for a message. */
    describe(path: string): string;
    /** Whether the streams of a request may have their own tokens. A proxy may object. */
    get mayMix(): boolean;
    markUnmixed(): void;
    /** Whether the streams of a request may name their machines. A proxy may object. */
    get mayName(): boolean;
    markUnnamed(): void;
    /** Whether the batches of several users may share a request. */
    get mayShare(): boolean;
    markAlone(): void;
    markDown(): void;
    /** Probes a node that is down, if that is due. */
    recheck(signal: Signal): Promise<void>;
    /** Learns its id and history. Resolves to whether it has answered. */
    identify(signal: Signal): Promise<boolean>;
    /** Sends an empty batch, which a node refuses by itself. */
    probe(signal: Signal, changes?: Partial<Request>): Promise<Problem>;
    /** Sends a request that only a node of the client's cluster runs. */
    send<T>(request: Request, signal: Signal, read: (reply: Reply) => Promise<T>, mayRepeat?: boolean): Promise<T | Problem>;
    /** Ends the request if this node is quiet, and another answers. */
    private sendOrMove;
    /** Sends a request until the signal is aborted. Its errors, and those of read, are a Problem. */
    transfer<T>(request: Request, signal: Signal, read: (reply: Reply) => Promise<T>): Promise<T | Problem>;
    /** Records what a response says about the node. */
    private learn;
}
/**
 * Chooses the node for each machine. The client's own machine stays with the current node until
 * that fails. Other machines are spread over the nodes that are not down. A node that gives no
 * answer is down for all machines; an error that it reports moves only that machine.
 *
 * Each address of a name is a node. Until its first lookup, a URL has one node, which then takes
 * the first address. A URL that fetch resolves stays one node.
 */
export declare class Nodes {
    private readonly fetcher;
    private readonly closed;
    readonly leaders: Leaders;
    private readonly endpoints;
    private nodes;
    private current;
    private lastId;
    private readonly choice;
    constructor(urls: readonly string[], fetcher: ClientOptions["fetch"], closed: AbortSignal);
    get all(): readonly Node[];
    /** Returns the node for the next request of a machine, unless that goes to the leader. */
    of({ isOwn, place }: Machine): Node;
    /** Returns the node for the stale and bounded reads of a machine. */
    ofLocalReads(machine: Machine): Node;
    /** Reports whether there is another node, or a lookup may be about to find one. */
    hasOthers(node: Node): boolean;
    /** Reports whether each URL has been wrong at all addresses that take connections. */
    areAllWrong(since: number): boolean;
    /** Returns the nodes that are not down, or else all. It probes those that are down. */
    usable(): readonly Node[];
    /** Adds to a missing answer a recent mistake at another node, which may be the real cause. */
    explain(problem: Problem, since: number): Problem;
    /** Moves a machine to another node, unless another failure has already done so. */
    leave(node: Node, machine: Machine, problem: Problem, isOfLocalRead?: boolean): void;
    private advance;
    /** Follows the lookups. The requests under way at an address that is gone go on. */
    private update;
    private setAddresses;
    private readonly newSearch;
}
/** Returns the URL of a node with /v1. On a page, fetch takes a relative url. */
export declare function baseUrl(given: unknown, fetcher: ClientOptions["fetch"]): string;
/** Returns the name of a function or a machine as a part of a path. */
export declare const segment: (name: string) => string;
export declare function checkedName(name: string): string;
export declare const duration: (seconds: number) => string;
/** The read level and its limits, as members of a line. */
export declare type Reading = {
    read?: string;
    max_stale?: string;
    at_least?: number;
};
export declare function headersFor(token: string, attempt: number): Fields;
