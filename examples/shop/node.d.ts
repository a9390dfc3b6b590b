// What mocks.ts uses of Node. The package @types/node replaces this file.

declare module "node:crypto";
declare module "node:fs";
declare module "node:http" {
  interface Request {
    method: string;
    url: string;
    headers: Record<string, string | undefined>;
    setEncoding(name: string): AsyncIterable<string>;
  }
  interface Response {
    writeHead(status: number, headers: Record<string, string>): { end(body: string): void };
  }
  function createServer(handle: (request: Request, response: Response) => void): {
    listen(port: number, host: string): void;
  };
}
declare const Buffer: { from(text: string): { toString(encoding: string): string } };
