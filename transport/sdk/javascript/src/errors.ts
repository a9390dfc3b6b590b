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
