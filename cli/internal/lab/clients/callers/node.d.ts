// What the callers use of Node and of the package pg.

declare const process: { argv: string[]; stdin: unknown; exit(code: number): never };

declare module "node:async_hooks" {
  export class AsyncLocalStorage<T> {
    getStore(): T | undefined;
    run<R>(store: T, callback: () => R): R;
  }
}

declare module "node:fs" {
  export function readFileSync(path: string, encoding: "utf8"): string;
}

declare module "node:readline" {
  export function createInterface(options: { input: unknown }): AsyncIterable<string>;
}

declare function setImmediate(callback: () => void): unknown;

declare function require(name: "pg"): {
  Client: new (url: string) => {
    connect(): Promise<void>;
    query(statement: {
      name: string;
      text: string;
      values: unknown[];
      rowMode: "array";
    }): Promise<{ rows: unknown[][] }>;
  };
};
