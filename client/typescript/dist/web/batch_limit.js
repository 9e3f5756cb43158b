import { now } from "./timers.js";
export const BATCH_CHARACTERS = 256 << 10;
const QUICK_CHARACTERS = 896 << 10;
const QUICK_PER_MILLISECOND = 2000;
const DISTRUST = 600000;
export class BatchLimit {
    constructor() {
        this.characters = BATCH_CHARACTERS;
        this.failedAt = -Infinity;
    }
    answered(characters, time) {
        if (characters < BATCH_CHARACTERS / 2)
            return;
        const isQuick = characters > time * QUICK_PER_MILLISECOND;
        this.characters = isQuick && now() > this.failedAt + DISTRUST ? QUICK_CHARACTERS : BATCH_CHARACTERS;
    }
    failed() {
        [this.characters, this.failedAt] = [BATCH_CHARACTERS, now()];
    }
}
