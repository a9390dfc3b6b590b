// What testing.ts uses of Node, so that the build needs no @types/node.

declare module "node:buffer" {
  export const Buffer: { from(text: string): { toString(encoding: "base64url"): string } };
}

declare module "node:child_process" {
  interface Pipe {
    setEncoding(encoding: "utf8"): this;
    on(event: "data", listener: (text: string) => void): this;
    destroy(): void;
    unref(): void;
  }
  export interface ChildProcess {
    readonly stdin: Pipe;
    readonly stdout: Pipe;
    readonly stderr: Pipe;
    readonly exitCode: number | null;
    on(event: "error", listener: (error: Error) => void): this;
    on(event: "close", listener: () => void): this;
    kill(signal: "SIGKILL"): void;
    unref(): void;
  }
  export function spawn(
    program: string,
    words: string[],
    options: { detached: boolean; windowsHide: boolean },
  ): ChildProcess;
}

declare module "node:fs/promises" {
  export function rm(path: string, options: { recursive: boolean; force: boolean }): Promise<void>;
}

declare module "node:timers" {
  export function setTimeout(run: () => void, milliseconds: number): object;
  export function clearTimeout(timer: object): void;
}

declare module "node:url" {
  export function fileURLToPath(url: URL): string;
}
