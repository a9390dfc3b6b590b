/** Ignores the order of members, how a number is written, and arguments that are left out. */
export declare function digestOf(name: string, args: string): string;
