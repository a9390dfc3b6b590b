// tidelock/react: a followed query as the state of a component.

import { useMemo, useSyncExternalStore } from "react";
import type { Client } from "./client.js";
import type { TidelockError } from "./errors.js";
import { type Args, type ReadLevel, checkOptions } from "./options.js";
import { delayOf } from "./platform.js";
import type { Stream } from "./streams.js";
import { decode, encodeArgs } from "./values.js";

// After an error the query is followed anew, after a pause that doubles between these.
const MIN_RETRY_SECONDS = 1;
const MAX_RETRY_SECONDS = 8;
// So does this one after a change of the user, in case each call of a token function is such.
const MIN_CHANGE_SECONDS = 0.002;

export interface UseFollowOptions {
  read?: ReadLevel;
  /** Follows nothing, and stays `loading`. */
  skip?: boolean;
}

/** The state of a followed query. While it is `offline`, `value` is the last result. */
export type Followed<T> = { readonly offline: boolean } & (
  | { readonly loading: true; readonly value: undefined; readonly error: undefined }
  | { readonly loading: false; readonly value: T; readonly error: undefined }
  | { readonly loading: false; readonly value: undefined; readonly error: TidelockError }
);

const LOADING: Followed<never> =
  Object.freeze({ loading: true, offline: false, value: undefined, error: undefined });

/**
 * Returns the newest result of a query. It begins again as `loading` when the user, the client, the
 * machine, the name or the content of the arguments changes. On a server it is `loading`, and sends
 * nothing.
 */
export function useFollow<T = any>(
  client: Client,
  name: string,
  args: Args = [],
  options: UseFollowOptions = {},
): Followed<T> {
  checkOptions("useFollow", options, ["read", "skip"]);
  const { read, skip } = options;
  const json = skip ? undefined : encodeArgs(args);
  // Each render may make a new view. Those of one client and machine have these two in common.
  const inputs = [client.tokens, client.urls[0], name, json, read];
  const store = useMemo(() => new Store<T>(client, name, json, read), inputs);
  return useSyncExternalStore(store.subscribe, store.snapshot, () => LOADING);
}

/** Follows a query while React is subscribed. React may drop a store that it has never used. */
class Store<T> {
  private state: Followed<T> = LOADING;
  /** A token of the identity whose state it is. */
  private token: string | undefined;
  private changeSeconds = MIN_CHANGE_SECONDS;
  private stream: Stream<T> | undefined;
  private retry: ReturnType<typeof setTimeout> | undefined;
  /** Shows the error of a stream that has had neither a result nor a token. */
  private lockout: ReturnType<typeof setTimeout> | undefined;
  private onChange = (): void => undefined;

  constructor(
    private readonly client: Client,
    private readonly name: string,
    private readonly json: string | undefined,
    private readonly read: ReadLevel | undefined,
  ) {}

  readonly subscribe = (onChange: () => void): (() => void) => {
    if (this.json === undefined) return () => undefined;
    const { tokens } = this.client;
    tokens.isOfPage = true; // also in React Native, Electron and tests
    this.onChange = onChange;
    this.follow(MIN_RETRY_SECONDS);
    this.token = tokens.last?.token;
    const unlisten = tokens.listen(() => {
      const token = tokens.last?.token;
      // A function may make a new token for each attempt.
      const isAssigned = token !== this.token && typeof tokens.source !== "function";
      if (!this.hasSameIdentity() || (this.state.error && isAssigned)) this.beginAgain();
      this.token = token;
    });
    return () => {
      unlisten();
      this.stop();
      this.state = LOADING;
    };
  };

  /** The render that shows a new user may come before any notice of the change. */
  readonly snapshot = (): Followed<T> => {
    if (this.state === LOADING) return LOADING;
    const { tokens } = this.client;
    void tokens.refresh();
    return this.hasSameIdentity() ? this.state : LOADING;
  };

  /** A render cannot wait for the nodes. The stream asks them, and ends if the guess was wrong. */
  private hasSameIdentity(): boolean {
    const { last, identities } = this.client.tokens;
    if (!last || this.token === undefined) return last?.token === this.token;
    return identities.guess(this.token, last.token) === "same";
  }

  private stop(): void {
    clearTimeout(this.retry);
    clearTimeout(this.lockout);
    this.stream?.close();
    this.stream = undefined;
  }

  private beginAgain(): void {
    this.stop();
    this.token = this.client.tokens.last?.token;
    this.retry = setTimeout(() => this.follow(MIN_RETRY_SECONDS), 1000 * this.changeSeconds);
    this.changeSeconds = Math.min(2 * this.changeSeconds, MAX_RETRY_SECONDS);
    this.set(LOADING);
  }

  private follow(retrySeconds: number): void {
    const onStatus = (online: boolean, error?: TidelockError): void => {
      const { state } = this;
      this.planLockout(error);
      if (online && this.token) this.client.tokens.identities.prepare(this.token);
      if (!state.error && state.offline === online) this.set({ ...state, offline: !online });
    };
    const args = decode(this.json ?? "[]") as Args;
    this.stream = this.client.follow<T>(this.name, args, { read: this.read, onStatus });
    void this.show(this.stream, retrySeconds);
  }

  /** The stream goes on, so a result replaces the error. */
  private planLockout(error: TidelockError | undefined): void {
    clearTimeout(this.lockout);
    if (!this.state.loading || error?.code !== "no_token") return;
    const show = (): void => this.set({ loading: false, offline: false, value: undefined, error });
    this.lockout = setTimeout(show, delayOf(this.client.tokens.patience));
  }

  private async show(stream: Stream<T>, retrySeconds: number): Promise<void> {
    try {
      for await (const value of stream) {
        if (stream !== this.stream) return;
        retrySeconds = MIN_RETRY_SECONDS;
        this.set({ loading: false, offline: false, value, error: undefined });
      }
      if (stream === this.stream) this.set({ ...this.state, offline: true }); // a closed client
    } catch (thrown) {
      if (stream !== this.stream) return;
      const error = thrown as TidelockError;
      clearTimeout(this.lockout);
      if (error.code === "user_changed") return this.beginAgain();
      const next = Math.min(2 * retrySeconds, MAX_RETRY_SECONDS);
      this.retry = setTimeout(() => this.follow(next), 1000 * retrySeconds);
      if (error.message === this.state.error?.message) return;
      this.set({ loading: false, offline: false, value: undefined, error });
    }
  }

  private set(state: Followed<T>): void {
    if (state !== LOADING) this.changeSeconds = MIN_CHANGE_SECONDS;
    this.state = state;
    this.onChange();
  }
}
