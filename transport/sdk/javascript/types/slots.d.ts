import type { Flight, Lane } from "./lanes.js";
/** Counts flights by the accounts of their lanes. In each queue, the first to come is first. */
export declare class Slots {
    private readonly pump;
    private flights;
    private readonly counts;
    /** The lanes whose account has no flight, which wait for one of SPARE_FLIGHTS. */
    private readonly starved;
    /** The other lanes wait for a flight of their account to end, and perhaps for any other. */
    private readonly behind;
    private readonly blocked;
    /** The time of the last answer: to any flight, and for each account that has flights. */
    private answeredAt;
    private readonly accountAnsweredAt;
    /** pump is called for a queued lane that may have room now. */
    constructor(pump: (lane: Lane) => void);
    hasRoom({ account, machine }: Lane): boolean;
    /** Queues a lane that has no room. */
    enqueue(lane: Lane): void;
    dequeue(lane: Lane): void;
    /** Records that a flight of a lane has had the final answer to a call. */
    noteAnswer(lane: Lane, flight: Flight): void;
    /**
     * Updates answeredAt of a queued lane from the flights that it waits for: the flights of its
     * account, or all flights if the account has none. So the answers of one machine do not keep the
     * calls of a silent machine waiting.
     */
    updateAnsweredAt(lane: Lane): void;
    take({ account }: Lane): void;
    release({ account }: Lane): void;
    private resume;
}
