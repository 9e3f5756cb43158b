// The entry "fila/fetch" in Node.

import "./node_clock.js";

export * from "./fetch.js";
