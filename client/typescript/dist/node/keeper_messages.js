"use strict";
// What a worker and its keeper say to each other. The keeper makes all of the worker's calls on another thread, so
// that a handler that blocks the event loop keeps its lease.
Object.defineProperty(exports, "__esModule", { value: true });
exports.NEXT_REFUSED = exports.STOPPED = exports.sharedNow = exports.isClaimed = exports.claim = exports.sharedCells = void 0;
const sharedCells = (count) => new Int32Array(new SharedArrayBuffer(count * Int32Array.BYTES_PER_ELEMENT));
exports.sharedCells = sharedCells;
/** True only once, in either thread. So the keeper can return a task while the worker is blocked, and it will not begin. */
const claim = ({ claims, index }) => Atomics.exchange(claims, index, 1) === 0;
exports.claim = claim;
const isClaimed = ({ claims, index }) => Atomics.load(claims, index) !== 0;
exports.isClaimed = isClaimed;
/** Milliseconds, by a clock that all threads share. */
const sharedNow = () => process.uptime() * 1000;
exports.sharedNow = sharedNow;
exports.STOPPED = { reason: "the worker was stopped", delay: "0s" };
exports.NEXT_REFUSED = "its follow-up tasks can't be added: ";
