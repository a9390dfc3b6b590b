/** A request has no result. */
export class TidelockError extends Error {
  /** The error of the API, or the one that the script passed to `fail`. */
  readonly code: string;
  /** Repeats the command when it is passed as `key`. */
  readonly key: string | undefined;

  constructor({ error, message }: { error: string; message?: string }, key?: string) {
    super(`${error}: ${message ?? ""}`);
    this.name = "TidelockError";
    this.code = error;
    this.key = key;
  }
}

/** The request has changed nothing. */
export class Refused extends TidelockError {
  override readonly name = "Refused";
}

/** The command may have been applied. It is safe to repeat it with `this.key`. */
export class Unknown extends TidelockError {
  override readonly name = "Unknown";
  declare readonly key: string;
}

// A process may load the package twice, by import and by require. Both copies use the same marks.
for (const [name, type] of Object.entries({ TidelockError, Refused, Unknown })) {
  const mark = Symbol.for(`tidelock.${name}`);
  Object.defineProperty(type.prototype, mark, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, v: unknown): boolean {
      if (this === type) return mark in Object(v);
      return Function.prototype[Symbol.hasInstance].call(this, v); // the caller's own subclass
    },
  });
}
