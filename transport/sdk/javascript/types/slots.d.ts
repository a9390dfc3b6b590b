import type { Lane } from "./lanes.js";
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
    /** pump is called for a queued lane that may have room now. */
    constructor(pump: (lane: Lane) => void);
    hasRoom({ account, machine }: Lane): boolean;
    /** Queues a lane that has no room. */
    enqueue(lane: Lane): void;
    dequeue(lane: Lane): void;
    take({ account }: Lane): void;
    release({ account }: Lane): void;
    private resume;
}
