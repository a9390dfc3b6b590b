/** The wish of a group of streams to keep a connection. */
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
    /** Records that the group is using the host of a URL. */
    renew(url: string): void;
    release(): void;
}
