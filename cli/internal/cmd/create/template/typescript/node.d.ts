// What this project uses of Node. To use more, delete this file, run
// npm install --save-dev @types/node, and set "types": ["node"] in tsconfig.json.

declare module "node:assert" {
  export function strictEqual<T>(actual: T, expected: T): void;
}

declare module "node:process" {
  export const argv: string[];
  export const env: Record<string, string | undefined>;
  export function exit(code: number): never;
}

declare module "node:test" {
  export function test(name: string, run: () => Promise<void>): Promise<void>;
}
