import { Files } from "./credentials.js";
import { Exchange, Request, Transport } from "./transport.js";
export declare class NodeTransport implements Transport {
    private readonly credentials;
    private readonly agents;
    private readonly certificates;
    constructor(files: Files);
    send(request: Request): Exchange;
    drop(url?: string): void;
    private dropIdle;
    private open;
    private newAgent;
}
