import { Socket } from "node:net";
import { clock } from "./timers.js";
const nothing = () => undefined;
const isRealTimer = (timer) => "_onTimeout" in Object(timer);
function isFaked() {
    const timer = setTimeout(nothing), immediate = globalThis.setImmediate?.(nothing);
    clearTimeout(timer);
    globalThis.clearImmediate?.(immediate);
    return !isRealTimer(timer) || !("_onImmediate" in Object(immediate)) || "clock" in process.nextTick;
}
function realTimerClass() {
    const socket = new Socket().setTimeout(1);
    return Object.getOwnPropertySymbols(socket).map((key) => Reflect.get(socket, key)).find(isRealTimer)?.constructor;
}
const RealTimer = isFaked() ? realTimerClass() : undefined;
if (RealTimer) {
    clock.set = (action, milliseconds) => new RealTimer(action, milliseconds, undefined, false, true).refresh();
    clock.clear = (timer) => timer.close();
    clock.soon = (action) => clock.set(action, 0);
}
const uptime = process.uptime.bind(process);
clock.now = () => uptime() * 1000;
export const nextTick = RealTimer ? clock.soon : process.nextTick.bind(process);
