// An empty machine for each test of an application, in Node. It needs the program tidelock.

import { Buffer } from "node:buffer";
import { type ChildProcess, spawn } from "node:child_process";
import { rm } from "node:fs/promises";
import { clearTimeout, setTimeout } from "node:timers"; // tests may fake the global ones
import { fileURLToPath } from "node:url";
import { Client as PackageClient } from "tidelock"; // not bundled: there must be one class Refused
import type { Client } from "./index.js";

/** A node that takes longer to stop is killed. */
const STOP_SECONDS = 10;
/** The characters that are kept of the end of the log. */
const MAX_LOG = 1 << 20;
/** The longest time that a timer can have, in seconds. */
const MAX_TIMEOUT = 2_000_000;
const OPTIONS = ["flags", "program", "timeout"];

export interface MachineOptions {
  /** Further flags of the node, such as `["--config", "test.ini"]`. */
  flags?: readonly string[];
  /** A path, or a name in `PATH`: "tidelock" by default. */
  program?: string;
  /** The seconds that the node has to become ready: 60 by default. */
  timeout?: number;
}

/** An empty machine on a node of its own, which runs until `close`, or until this process ends. */
export interface Machine {
  /** The address for a client. */
  readonly url: string;
  /** The address of the script's routes. */
  readonly routesUrl: string;
  /** A client without a user. */
  readonly client: Client;
  /** The log of the node so far, with what the script has printed. */
  readonly log: string;
  /** Returns a token for which the script sees this `ctx.user()` and `ctx.claims()`. */
  token(user: string, claims?: object): string;
  /** Returns a client with such a token. */
  asUser(user: string, claims?: object): Client;
  /** Closes the clients of this object, stops the node, and removes its data. */
  close(): Promise<void>;
}

/** The node has not started. The message has its own. */
export class StartError extends Error {
  override name = "StartError";
}

/** Starts a node with a script, and waits for it, or throws `StartError`. */
export async function startMachine(
  script: string | URL,
  options: MachineOptions = {},
): Promise<Machine> {
  const { flags, program, timeout } = checked(options);
  const path = typeof script === "string" ? script : fileURLToPath(script);
  const node = new NodeProcess(program, ["fixture", `--script=${path}`, ...flags]);
  const { url, routes_url: routesUrl } = await node.waitUntilReady(timeout);
  const clients: Client[] = [];
  const connect = (token?: string): Client => {
    const client = new PackageClient(url, { token });
    clients.push(client);
    return client;
  };
  return {
    url,
    routesUrl,
    client: connect(),
    get log() {
      return node.log;
    },
    token: tokenOf,
    asUser: (user, claims) => connect(tokenOf(user, claims)),
    async close() {
      try {
        await Promise.all(clients.splice(0).map((client) => client.close()));
      } finally {
        await node.stop();
      }
    },
  };
}

/** Calls a function with an empty machine, and closes the machine however the function ends. */
export async function withMachine<T>(
  script: string | URL,
  use: (machine: Machine) => T | Promise<T>,
  options?: MachineOptions,
): Promise<T> {
  const machine = await startMachine(script, options);
  try {
    return await use(machine);
  } finally {
    await machine.close();
  }
}

function checked(options: MachineOptions): Required<MachineOptions> {
  const unknown = Object.keys(options).find((name) => !OPTIONS.includes(name));
  if (unknown) {
    throw new TypeError(`there is no option ${unknown}; the options are ${OPTIONS.join(", ")}`);
  }
  const { flags = [], program = "tidelock", timeout = 60 } = options;
  if (!Array.isArray(flags)) {
    throw new TypeError(`flags must be an array, such as ["--config", "a.ini"], got ${flags}`);
  }
  if (!(timeout > 0 && timeout <= MAX_TIMEOUT)) {
    throw new TypeError(`timeout must be above 0 and at most ${MAX_TIMEOUT} s, got ${timeout}`);
  }
  return { flags, program, timeout };
}

function tokenOf(user: string, claims?: object): string {
  if (typeof user !== "string" || !user) throw new TypeError(`user must be a name, got "${user}"`);
  const encode = (text: string): string => Buffer.from(text).toString("base64url");
  return `${encode(user)}.${encode(claims ? JSON.stringify(claims) : "")}.tidelock-dev`;
}

/** The line that tidelock fixture prints. */
interface Ready {
  url: string;
  routes_url: string;
  dir: string;
}

/** A process of tidelock fixture, which cleans up when its input ends. */
class NodeProcess {
  log = "";
  private dir: string | undefined;
  private failure: Error | undefined;
  private readonly child: ChildProcess;
  private readonly ended: Promise<void>;

  constructor(private readonly program: string, words: string[]) {
    // In a session of its own, it outlives a signal to all processes of the test.
    this.child = spawn(program, words, { detached: true, windowsHide: true });
    this.child.on("error", (error) => (this.failure = error));
    this.ended = new Promise((resolve) => this.child.on("close", () => resolve()));
    this.child.stderr.setEncoding("utf8").on("data", (text) => {
      this.log = (this.log + text).slice(-MAX_LOG);
    });
  }

  async waitUntilReady(timeout: number): Promise<Ready> {
    const line = await within(timeout, Promise.race([this.firstLine(), this.ended.then(() => "")]));
    const ready = readyIn(line ?? "");
    if (ready) {
      this.dir = ready.dir;
      const { child } = this; // a test that lacks close must not keep this process alive
      for (const handle of [child, child.stdin, child.stdout, child.stderr]) handle.unref();
      return ready;
    }
    await this.stop();
    if (this.failure) {
      throw new StartError(`cannot run ${this.program}: ${this.failure.message}; put the program ` +
        "tidelock in PATH, or pass its path as program");
    }
    const problem = line === undefined ? `is not ready after ${timeout} s` : "has not started";
    throw new StartError(`the node ${problem}:\n${this.log.trimEnd()}`);
  }

  async stop(): Promise<void> {
    this.child.stdin.destroy();
    if (!(await within(STOP_SECONDS, this.ended.then(() => true)))) {
      this.child.kill("SIGKILL");
      await within(STOP_SECONDS, this.ended);
    }
    if (this.dir && this.child.exitCode !== 0) await rm(this.dir, { recursive: true, force: true });
  }

  private firstLine(): Promise<string> {
    let output = "";
    return new Promise((resolve) => {
      this.child.stdout.setEncoding("utf8").on("data", (text) => {
        output += text;
        if (text.includes("\n")) resolve(output);
      });
    });
  }
}

function readyIn(line: string): Ready | undefined {
  try {
    const ready = JSON.parse(line) as Ready;
    return typeof ready.url === "string" ? ready : undefined;
  } catch {
    return undefined;
  }
}

/** Resolves as a promise does, or to undefined after some seconds. */
function within<T>(seconds: number, promise: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => resolve(undefined), 1000 * seconds);
    promise.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
