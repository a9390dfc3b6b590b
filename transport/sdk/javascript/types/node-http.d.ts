import type { Outgoing, Transfer } from "./http.js";
/**
 * Begins a request, by byFetch if Node's modules cannot be loaded, as in Jest before Node 20.16.
 *
 * A kept connection may break because the server has just closed it, or after the server has acted.
 * The two look alike, so the error is that of a request that was sent, and nothing is repeated
 * here. After SAFE_IDLE_SECONDS the first is likely, so the error then has wasIdle.
 */
export declare function startOnNode(url: string, outgoing: Outgoing, byFetch: () => Transfer): Transfer;
