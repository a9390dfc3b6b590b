// What the load uses of Node, beyond node.d.ts of the shop.

declare module "node:assert";
declare module "node:child_process";
declare module "node:inspector";
declare module "node:perf_hooks";
declare module "node:readline";
declare module "node:test";
declare module "node:util";
declare function gc(): void;
declare const process: {
  argv: string[];
  env: Record<string, string>;
  stdin: unknown;
  memoryUsage(): { heapUsed: number };
  on(event: "exit", listener: () => void): void;
  exit(): never;
};
