import { FilaError } from "./errors.js";
export interface Request {
    url: string;
    method: string;
    path: string;
    body?: string;
    cluster?: string;
    /** A probe keeps a connection of its own, which shows whether the older ones work. A fresh one opens a new one. */
    lane: "call" | "probe" | "fresh";
}
export interface Answer {
    status: number;
    text: string;
    leader: number;
}
export interface Exchange {
    /** Rejects with a FilaError, whose maybeDone says whether the request may have arrived. */
    answer: Promise<Answer>;
    /** Rejects `answer` with this error, unless it is settled. */
    abort(error: FilaError): void;
    /** Whether it was sent twice, because a kept connection turned out to be closed. */
    repeated?: boolean;
    /** After a refusal: whether the certificate or token has been renewed since, or is being replaced. */
    mayPassNow?(): boolean;
}
export interface Transport {
    send(request: Request): Exchange;
    /** Closes the connections to this node, or to all. */
    drop(url?: string): void;
}
export declare const LIBRARY: string;
export declare function headersOf(request: Request, token: string): Record<string, string>;
/** The error leaves it out. */
export declare function checkedToken(text: string): string;
/** One URL for each address. */
export declare function urlsOf(servers: string | readonly string[], secure: boolean): string[];
export declare function parsed(url: string): URL | undefined;
