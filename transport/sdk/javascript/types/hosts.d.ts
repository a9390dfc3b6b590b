interface Found {
    readonly address: string;
    readonly family: number;
}
declare type Callback = (error: unknown, found?: string | Found[], family?: number) => void;
/** One address of a name. */
export declare class Address {
    readonly host: Host;
    found: Found | undefined;
    /** found is undefined until the first lookup of the name has succeeded. */
    constructor(host: Host, found: Found | undefined);
    /**
     * Is the option lookup of a socket. So a request keeps its name for TLS, for the header Host, and
     * for a program that has given node:http a proxy, which may ask for another name or for none.
     */
    readonly lookup: (name: string, options: {
        all?: boolean;
    }, callback: Callback) => void;
    /** Returns a lookup that fails unless a condition holds at its end. */
    lookupIf(holds: (() => boolean) | undefined): Address["lookup"];
}
/** A name. Only its first lookup is waited for, and it keeps its addresses while lookups fail. */
export declare class Host {
    readonly name: string;
    /** In the order in which they have appeared. The array is replaced, never changed. */
    addresses: readonly Address[];
    /** It belongs to no request, so it goes on after those that wait for it have ended. */
    private lookup;
    private endedAt;
    private refreshAt;
    constructor(name: string);
    /** Whether a lookup runs, or the first one is yet to come. */
    get mayChange(): boolean;
    /** Brings the next lookup forward, as the name may have moved. */
    doubt(): void;
    /** Begins a lookup in the background, if one is due. */
    refresh(): void;
    /** Returns the lookup that runs, or begins one. */
    resolve(): Promise<void>;
    private run;
    /** Name servers rotate their answers, which must not move a client. */
    private keep;
}
/** Returns the host of a URL, unless that has an IP address. */
export declare function hostOf(url: string): Host | undefined;
export {};
