import { Producer, ProducerOptions } from "./producer.js";
export * from "./common.js";
export type { Queue } from "./queue.js";
export interface ClientOptions extends ProducerOptions {
    servers: string | readonly string[];
    /** Default: the global one. */
    fetch?: typeof fetch;
}
/** Adds tasks and reads their results. It uses only the addresses that you give, and does nothing between calls. */
export declare class Client extends Producer {
    constructor(...given: [options: ClientOptions]);
}
