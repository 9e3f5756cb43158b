import { Producer, ProducerOptions } from "./producer.js";
export * from "./common.js";
export type { Queue } from "./queue.js";
export interface ClientOptions extends ProducerOptions {
    servers: string | readonly string[];
    /** Default: the global one. */
    fetch?: typeof fetch;
    /** For a runtime without environment variables. Default: FILA_CLIENT_ALLOW_INSECURE_TOKEN. */
    allowInsecureToken?: boolean;
}
/** Adds tasks and reads their results. It uses only the addresses that you give, and does nothing between calls. */
export declare class Client extends Producer {
    constructor(...given: [options: ClientOptions]);
}
