/** Returns the JSON of a call's arguments, or throws a TypeError. */
export declare function encodeArgs(args: unknown): string;
/** Returns the value of JSON that a node has written. */
export declare function decode(text: string): unknown;
/** Returns a string as JSON, or throws a TypeError. */
export declare function quote(text: string): string;
