// What the callers use of Node and of the package pg.

declare const process: { argv: string[]; stdin: unknown; exit(code: number): never };

declare module "node:readline" {
  export function createInterface(options: { input: unknown }): AsyncIterable<string>;
}

declare function require(name: "pg"): {
  Pool: new (options: { connectionString: string; max: number }) => {
    query(statement: { name: string; text: string; values: number[] }): Promise<unknown>;
  };
};
