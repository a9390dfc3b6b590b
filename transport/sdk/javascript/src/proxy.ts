// The proxy that Node takes from the environment, with NODE_USE_ENV_PROXY or --use-env-proxy.
//
// Node gives it to fetch and to its global agents, but not to an agent such as the client's.

import { BAD_PROXY } from "./platform.js";

export type Env = Readonly<Record<string, string | undefined>>;

/** The part of node:http and node:https that this file uses. */
export interface Agents {
  readonly globalAgent?: { readonly options?: { readonly proxyEnv?: Env } };
}

declare const process: {
  readonly env: Env;
  readonly execArgv: readonly string[];
  readonly versions: { readonly node: string };
  readonly allowedNodeEnvironmentFlags: ReadonlySet<string>;
  getBuiltinModule?(name: "node:http"): Agents | undefined;
};

let http: Agents | undefined;

/** Returns the variables of the global agents, which http.setGlobalProxyFromEnv changes. */
export function globalEnvOf(module: Agents): Env | undefined {
  http ??= process.getBuiltinModule?.("node:http");
  return module.globalAgent?.options?.proxyEnv ?? http?.globalAgent?.options?.proxyEnv;
}

/** Returns the option proxyEnv of an agent. It throws if the agent would ignore the proxy. */
export function proxyEnvFor(protocol: string, globalEnv: Env | undefined): Env | undefined {
  // From 24.0 to 24.4, only fetch can use a proxy.
  const isOfFetch = /^24\.[0-4]\./.test(process.versions.node) && process.env.NODE_USE_ENV_PROXY;
  const env = globalEnv ?? (isOfFetch || isEnabled() ? process.env : {});
  // fetch takes HTTP_PROXY for https too, unless that has a proxy of its own.
  const ofTls = protocol === "https:" ? ["https_proxy", "HTTPS_PROXY"] : [];
  const name = [...ofTls, "http_proxy", "HTTP_PROXY"].find((each) => env[each]);
  const url = name && env[name];
  if (!url) return undefined;
  if (isOfFetch || !/^https?:\/\//.test(url)) {
    const message = `node:http of Node ${process.versions.node} cannot use the proxy in ${name}; ` +
      "give the client the option { fetch }";
    throw Object.assign(new Error(message), { code: BAD_PROXY });
  }
  return { http_proxy: url, https_proxy: url, no_proxy: env.no_proxy || env.NO_PROXY };
}

/** Reads Node's own switch, since a program may have replaced the global agents. */
function isEnabled(): boolean {
  const { env, execArgv } = process;
  const flag = `${env.NODE_OPTIONS} ${execArgv}`.match(/--(no-)?use-env-proxy/g)?.pop();
  const isSet = flag ? flag === "--use-env-proxy" : env.NODE_USE_ENV_PROXY === "1";
  return isSet && process.allowedNodeEnvironmentFlags.has("--use-env-proxy");
}
