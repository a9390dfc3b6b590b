// What a client remembers of each machine that it calls.

const DEFAULT = "default";
const MAX_MACHINES = 4096; // that are remembered for later views

/** A machine. A name may have several of these, if a view has outlasted MAX_MACHINES others. */
export class Machine {
  /** The highest log index of a result. */
  index = 0;
  /** Selects its node; see Nodes.of. */
  place: number;

  /** path follows /v1. The client's own machine is the one that the client was made for. */
  constructor(readonly name: string, readonly path: string, readonly isOwn: boolean) {
    let hash = 0x811c9dc5; // FNV-1a
    for (let i = 0; i < name.length; i++) hash = Math.imul(hash ^ name.charCodeAt(i), 0x1000193);
    this.place = (hash ^ (hash >>> 15)) >>> 0;
  }
}

export class Machines {
  readonly own: Machine;
  /** The one that was used last is the last. */
  private readonly recent = new Map<string, Machine>();

  constructor(name: string | undefined, path: string) {
    this.own = new Machine(name ?? DEFAULT, path, true);
  }

  /** Returns the machine of a name, or throws a TypeError. */
  get(name: string): Machine {
    if (checkedMachine(name) === this.own.name) return this.own;
    const machine = this.recent.get(name) ??
      new Machine(name, name === DEFAULT ? "" : `/machines/${name}`, false);
    this.recent.delete(name);
    this.recent.set(name, machine);
    trim(this.recent, MAX_MACHINES);
    return machine;
  }
}

/** Returns a name that a machine can have, which is safe in a path. */
export function checkedMachine(name: unknown): string {
  if (typeof name === "string" && /^[a-z][a-z0-9_-]{0,62}$/.test(name)) return name;
  const got = typeof name === "string" ? JSON.stringify(name.slice(0, 80)) : typeof name;
  throw new TypeError("the name of a machine must have 1 to 63 lower-case letters, digits, - or " +
    `_, and begin with a letter, got ${got}`);
}

/** Removes the oldest keys beyond a number. */
export function trim(all: Map<string, unknown> | Set<string>, most: number): void {
  if (all.size <= most) return;
  for (const oldest of all.keys()) {
    all.delete(oldest);
    if (all.size <= most) return;
  }
}
