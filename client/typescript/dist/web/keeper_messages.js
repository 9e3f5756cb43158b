export const sharedCells = (count) => new Int32Array(new SharedArrayBuffer(count * Int32Array.BYTES_PER_ELEMENT));
export const claim = ({ claims, index }) => Atomics.exchange(claims, index, 1) === 0;
export const isClaimed = ({ claims, index }) => Atomics.load(claims, index) !== 0;
export const sharedNow = () => process.uptime() * 1000;
export const STOPPED = { reason: "the worker was stopped", delay: "0s" };
export const NEXT_REFUSED = "its follow-up tasks can't be added: ";
