import { type Flight, type Lane } from "./lanes.js";
export declare class SendWindow {
    private readonly pump;
    private length;
    private used;
    private readonly flights;
    private readonly waiting;
    private answeredAt;
    /** The time that a flight may take. */
    private seconds;
    /** The flight that has had the link to itself so far, if it has the least length. */
    private probe;
    private probedAt;
    /** pump is called for a waiting lane when there is room. */
    constructor(pump: (lane: Lane) => void);
    /** The most for one flight. A full flight has at least half as much, and so counts. */
    get batchLength(): number;
    /** Reports whether a flight may begin. If not, its lane waits. */
    admit(flight: Flight): boolean;
    /** Reports whether a flight is one large call, which has had its turn on the link. */
    isLoneUpload(flight: Flight): boolean;
    /** Ends a flight. If it has had an answer, its time shows the speed of the link. */
    release(flight: Flight): void;
    /** Updates answeredAt of a lane from the flights that it waits for. */
    updateAnsweredAt(lane: Lane): void;
}
