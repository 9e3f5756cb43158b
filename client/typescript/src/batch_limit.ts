// How many characters a request of enqueues can have.
//
// The least crosses a slow link in time, and lets a task that is too large fail alone. On a quick link, the large tasks
// of several callers would then mostly wait for each other. So the limit is higher for as long as requests are quick.

import {now} from "./timers.js";

export const BATCH_CHARACTERS = 256 << 10;
const QUICK_CHARACTERS = 896 << 10;  // proxies often stop at 1 MiB
const QUICK_PER_MILLISECOND = 2000;
const DISTRUST = 600_000;

export class BatchLimit {
  characters = BATCH_CHARACTERS;
  private failedAt = -Infinity;

  /** A small request does not show that the link is quick. */
  answered(characters: number, time: number): void {
    if (characters < BATCH_CHARACTERS / 2) return;
    const isQuick = characters > time * QUICK_PER_MILLISECOND;
    this.characters = isQuick && now() > this.failedAt + DISTRUST ? QUICK_CHARACTERS : BATCH_CHARACTERS;
  }

  /** For a request beyond the least. Its size may be the reason. */
  failed(): void {
    [this.characters, this.failedAt] = [BATCH_CHARACTERS, now()];
  }
}
