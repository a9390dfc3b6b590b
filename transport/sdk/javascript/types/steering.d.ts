import { type Address } from "./hosts.js";
/** Watches for the requests of undici to a URL. A promise must be awaited before the next one. */
export declare function watch(url: string): Promise<void> | undefined;
/** Reports whether undici has requested a URL. A mock, or a fetch that rewrites it, never does. */
export declare const isFetched: (url: string) => boolean;
/** Returns the URL and the further headers of a request to one address. */
export declare function steer(url: string, { found }: Address): [string, Record<string, string>];
