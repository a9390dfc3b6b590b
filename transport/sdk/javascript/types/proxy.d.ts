export declare type Env = Readonly<Record<string, string | undefined>>;
/** The part of node:http and node:https that this file uses. */
export interface Agents {
    readonly globalAgent?: {
        readonly options?: {
            readonly proxyEnv?: Env;
        };
    };
}
/** Returns the variables of the global agents, which http.setGlobalProxyFromEnv changes. */
export declare function globalEnvOf(module: Agents): Env | undefined;
/** Returns the option proxyEnv of an agent. It throws if the agent would ignore the proxy. */
export declare function proxyEnvFor(protocol: string, globalEnv: Env | undefined): Env | undefined;
