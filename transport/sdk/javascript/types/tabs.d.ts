/** The time between the requests of a claim that may not keep its connection. */
export declare const REST_SECONDS = 1;
/** The longest that a request keeps a connection to which it has lost its claim. */
export declare const TURN_SECONDS = 2;
/** The wish of some streams or waiting commands to keep a connection. */
export declare class Claim {
    readonly id: string;
    host: string;
    private url;
    private renewed;
    private readonly board;
    /** onChange is called when mayStay may have become false. */
    constructor(onChange: () => void);
    /** Whether the page is about to be frozen, and could not close a connection later. */
    get isAsleep(): boolean;
    get mayStay(): boolean;
    /** Records that the claim is for the host of a URL. */
    renew(url: string): void;
    release(): void;
}
/** The claim that the waiting commands of a client share on a page. */
export declare class WaitClaim {
    private claim;
    private commands;
    enter(): void;
    leave(): void;
    /** Returns for how many seconds the next request to a URL may wait. With 0 it only asks. */
    seconds(url: string): number;
}
