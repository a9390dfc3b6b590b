// Sessions, which let the cluster apply a command once and then drop its result.

import { stamp } from "./machines.js";
import { type Moment, ageOf, moment } from "./platform.js";

/**
 * Begins the keys that a client makes up. Only an Unknown hands one out, so whoever passes one in
 * repeats a command that may have been applied. Both packages use the same forms.
 */
export const OWN_KEY = "tidelock:";
export const SESSION_KEY = `${OWN_KEY}session:`;
export const DROP_KEY = `${OWN_KEY}drop:`; // before the id of a machine

/** The place of a command in a session. */
export interface Ticket {
  readonly session: Session;
  readonly seq: number;
  /** No copy of the command was sent before. Undefined: the ticket comes from a key. */
  readonly issued?: Moment;
  /** The cluster had not accepted the command's token within the idle time of the session. */
  readonly isUntried?: boolean;
}

/** Numbers commands. All up to done are settled, and settled has those above done that are. */
export class Session {
  readonly stamp = stamp();
  done = 0;
  /** It is gone, or keeps the result of a command that ended as Unknown. */
  isRetired = false;
  /** The last token that the cluster has accepted for the session. */
  token = "";
  private last = 0;
  private readonly settled = new Set<number>();
  private seen = moment();

  /**
   * If it is ordered, the cluster can apply the commands of a batch in their order. After its last
   * use, it lasts for idle seconds, and most likely for keep seconds.
   */
  constructor(
    readonly name: string,
    private idle = 0,
    private readonly window = 0,
    readonly isOrdered = false,
    private keep = idle,
  ) {}

  /** Records that the cluster has just had the session, and has accepted a token for it. */
  touch(token: string): void {
    this.token = token;
    this.seen = moment();
  }

  /** Records that the cluster may have lost the session, so a new one has to replace it. */
  doubt(): void {
    this.idle = this.keep = -Infinity;
  }

  /** Reports whether new commands fit in. mayExpire: their node can say that they have not run. */
  hasRoom(commands: number, mayExpire: boolean): boolean {
    const isFresh = ageOf(this.seen) < (mayExpire ? this.keep : this.idle);
    return this.last + commands <= this.done + this.window && isFresh && !this.isRetired;
  }

  /** Whether nobody will ask for one of its results. */
  get isUnneeded(): boolean {
    return this.done === this.last && !this.isRetired;
  }

  /** Gives commands their tickets. */
  number(commands: readonly { ticket: Ticket | undefined }[], token: string): void {
    const issued = moment();
    const isUntried = token !== this.token || ageOf(this.seen) >= this.idle;
    for (const command of commands) {
      command.ticket = { session: this, seq: ++this.last, issued, isUntried };
    }
  }

  /** Lets the cluster drop the result of a command. */
  settle(seq: number): void {
    if (seq > this.last) return; // the session is that of a ticket from elsewhere
    if (seq === this.done + 1) this.done++;
    else this.settled.add(seq);
    while (this.settled.delete(this.done + 1)) this.done++;
  }
}

/** The cluster does not compare the commands of a ticket, so its key has their digest. */
export const keyOf = ({ session, seq }: Ticket, digest: string): string =>
  `${SESSION_KEY}${session.name}:${seq}:${digest}`;

/** Reads what keyOf returns. Its session confirms nothing, and takes no new commands. */
export function ticketIn(key: string): Ticket | undefined {
  const [, name, seq] = new RegExp(`^${SESSION_KEY}([^:]+):(\\d{1,15}):\\w+$`).exec(key) ?? [];
  return name ? { session: new Session(name), seq: Number(seq) } : undefined;
}
