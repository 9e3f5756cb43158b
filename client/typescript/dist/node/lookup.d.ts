/// <reference types="node" />
/// <reference types="node" />
import * as dns from "node:dns";
declare type Found = [error: NodeJS.ErrnoException | null, address: string, family: number];
/** For the option `lookup` of a socket. */
export declare function lookup(host: string, options: dns.LookupOptions, answer: (...found: Found) => void): void;
export {};
