"use strict";
// How many characters a request of enqueues can have.
//
// The least crosses a slow link in time, and lets a task that is too large fail alone. On a quick link, the large tasks
// of several callers would then mostly wait for each other. So the limit is higher for as long as requests are quick.
Object.defineProperty(exports, "__esModule", { value: true });
exports.BatchLimit = exports.BATCH_CHARACTERS = void 0;
const timers_js_1 = require("./timers.js");
exports.BATCH_CHARACTERS = 256 << 10;
const QUICK_CHARACTERS = 896 << 10; // proxies often stop at 1 MiB
const QUICK_PER_MILLISECOND = 2000;
const DISTRUST = 600000;
class BatchLimit {
    constructor() {
        this.characters = exports.BATCH_CHARACTERS;
        this.failedAt = -Infinity;
    }
    /** A small request does not show that the link is quick. */
    answered(characters, time) {
        if (characters < exports.BATCH_CHARACTERS / 2)
            return;
        const isQuick = characters > time * QUICK_PER_MILLISECOND;
        this.characters = isQuick && (0, timers_js_1.now)() > this.failedAt + DISTRUST ? QUICK_CHARACTERS : exports.BATCH_CHARACTERS;
    }
    /** For a request beyond the least. Its size may be the reason. */
    failed() {
        [this.characters, this.failedAt] = [exports.BATCH_CHARACTERS, (0, timers_js_1.now)()];
    }
}
exports.BatchLimit = BatchLimit;
