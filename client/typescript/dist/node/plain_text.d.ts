export declare function allowsInsecureToken(): boolean;
export declare function isSafeForToken(url: string): boolean;
/** Throws unless all are safe. `howToUseTls` goes into the error. */
export declare function checkServers(urls: string[], howToUseTls: string): void;
/** The global fetch of some runtimes takes even a request for loopback to the proxy in HTTP_PROXY. */
export declare function checkProxyOfFetch(urls: string[]): void;
