import type { Outgoing, Transfer } from "./http.js";
/**
 * Reports whether the global fetch is that of Node, as it comes. Tests, tracers and frameworks
 * replace it, also before this package loads, so only its source tells. A dispatcher of the
 * program's own gives it a proxy or certificates.
 */
export declare function isFetchOfNode(): boolean;
/**
 * Begins a request, by byFetch if Node's modules cannot be loaded.
 *
 * A kept connection may break because the server has just closed it, or after the server has acted.
 * The two look alike, so the error is that of a request that was sent, and nothing is repeated
 * here. After SAFE_IDLE_SECONDS the first is likely, so the error then has wasIdle.
 */
export declare function startOnNode(url: string, outgoing: Outgoing, byFetch: () => Transfer): Transfer;
