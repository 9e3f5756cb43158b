// Gives timers.ts Node's real clock, even if a test has installed a fake one before it imported this package.

import {Socket} from "node:net";

import {clock, Timer} from "./timers.js";

type TimerClass = new (action: () => void, milliseconds: number, args: undefined, repeats: false, hasRef: true) => Timer;

const nothing = () => undefined;
const isRealTimer = (timer: unknown) => "_onTimeout" in Object(timer);

function isFaked(): boolean {
  const timer = setTimeout(nothing), immediate = globalThis.setImmediate?.(nothing);
  clearTimeout(timer);
  globalThis.clearImmediate?.(immediate);
  return !isRealTimer(timer) || !("_onImmediate" in Object(immediate)) || "clock" in process.nextTick;
}

/** Fakes also replace the functions of node:timers, but a socket gets its timer from Node itself. */
function realTimerClass(): TimerClass | undefined {
  const socket = new Socket().setTimeout(1);
  return Object.getOwnPropertySymbols(socket).map((key) => Reflect.get(socket, key)).find(isRealTimer)?.constructor;
}

const RealTimer = isFaked() ? realTimerClass() : undefined;
if (RealTimer) {
  clock.set = (action, milliseconds) => new RealTimer(action, milliseconds, undefined, false, true).refresh();
  clock.clear = (timer) => (timer as Timer & {close(): void}).close();
  clock.soon = (action) => clock.set(action, 0);
}
const uptime = process.uptime.bind(process);  // fake clocks leave this one alone
clock.now = () => uptime() * 1000;

export const nextTick: (action: () => void) => void = RealTimer ? clock.soon : process.nextTick.bind(process);
