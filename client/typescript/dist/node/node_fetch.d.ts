import "./node_clock.js";
export * from "./fetch.js";
