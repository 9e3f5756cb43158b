"use strict";
// Gives timers.ts Node's real clock, even if a test has installed a fake one before it imported this package.
Object.defineProperty(exports, "__esModule", { value: true });
exports.nextTick = void 0;
const node_net_1 = require("node:net");
const timers_js_1 = require("./timers.js");
const nothing = () => undefined;
const isRealTimer = (timer) => "_onTimeout" in Object(timer);
function isFaked() {
    const timer = setTimeout(nothing), immediate = globalThis.setImmediate?.(nothing);
    clearTimeout(timer);
    globalThis.clearImmediate?.(immediate);
    return !isRealTimer(timer) || !("_onImmediate" in Object(immediate)) || "clock" in process.nextTick;
}
/** Fakes also replace the functions of node:timers, but a socket gets its timer from Node itself. */
function realTimerClass() {
    const socket = new node_net_1.Socket().setTimeout(1);
    return Object.getOwnPropertySymbols(socket).map((key) => Reflect.get(socket, key)).find(isRealTimer)?.constructor;
}
const RealTimer = isFaked() ? realTimerClass() : undefined;
if (RealTimer) {
    timers_js_1.clock.set = (action, milliseconds) => new RealTimer(action, milliseconds, undefined, false, true).refresh();
    timers_js_1.clock.clear = (timer) => timer.close();
    timers_js_1.clock.soon = (action) => timers_js_1.clock.set(action, 0);
}
const uptime = process.uptime.bind(process); // fake clocks leave this one alone
timers_js_1.clock.now = () => uptime() * 1000;
exports.nextTick = RealTimer ? timers_js_1.clock.soon : process.nextTick.bind(process);
