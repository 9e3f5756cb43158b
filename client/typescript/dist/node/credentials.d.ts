/// <reference types="node" />
import { SecureContext } from "node:tls";
export interface Files {
    tlsCa?: string;
    tlsCert?: string;
    tlsKey?: string;
    token?: string;
    tokenFile?: string;
}
export declare class Credentials {
    private readonly files;
    token: string;
    certificate: string;
    context?: SecureContext;
    private texts;
    private brokenSince?;
    /** Throws if the files can't be used. */
    constructor(files: Files);
    /** Keeps what it has if the files can't be used. Returns whether somebody may be replacing them. */
    refresh(): boolean;
    private read;
}
