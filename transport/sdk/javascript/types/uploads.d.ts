export declare const LARGE_LENGTH: number;
/** A request that has no response yet. */
interface Upload {
    /** It is 0 for a small request. */
    readonly length: number;
    readonly began: number;
    readonly goOn: () => void;
}
/** The large requests to a node, and the small ones that share the link with them. */
export declare class Uploads {
    private readonly ask;
    private readonly all;
    /** The sum over the large requests. */
    private length;
    private asking;
    /** ask sends a small request, and resolves to whether the node has answered. */
    constructor(ask: (signal: AbortSignal, seconds: number) => Promise<boolean>);
    get areUnderWay(): boolean;
    /**
     * Watches a request that may be slow, and whose node may be quiet for some seconds, until it is
     * removed. goOn is called whenever the request is most likely still on its way.
     */
    add(length: number, isLarge: boolean, seconds: number, goOn: () => void): Upload | undefined;
    remove(upload: Upload, isAnswered: boolean): void;
    private hear;
    /** Stops watching the requests that even the slowest link would have carried by now. */
    private dropOverdue;
    private keepAsking;
}
export {};
