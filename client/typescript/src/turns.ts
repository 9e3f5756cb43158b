// Limits how many requests are under way. Each takes a connection, and a node closes those beyond its limit.

import {unavailable} from "./errors.js";
import {deadline} from "./timers.js";

export class Turns {
  private next: (() => void)[] = [];  // the last one comes first
  private later: (() => void)[] = [];
  private readonly waiting = new Set<() => void>();  // those that have not given up

  constructor(private free: number) {}

  /** In the order of the calls. Unless it throws, at the timeout or the signal, it must be followed by end(). */
  async begin(timeout: number, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    if (this.free > 0) return void this.free--;
    return new Promise((resolve, reject) => {
      const leave = (settle: () => void) => () => {
        this.waiting.delete(wake);
        cancel();
        signal?.removeEventListener("abort", giveUp);
        settle();
      };
      const wake = leave(resolve), giveUp = leave(() => reject(unavailable("this client's earlier calls have not ended")));
      const cancel = deadline(timeout, giveUp);
      signal?.addEventListener("abort", giveUp);
      this.waiting.add(wake);
      this.later.push(wake);
    });
  }

  end(): void {
    while (this.next.length || this.later.length) {
      if (this.next.length === 0) [this.next, this.later] = [this.later.reverse(), []];
      const wake = this.next.pop();
      if (wake && this.waiting.has(wake)) return wake();
    }
    this.free++;
  }
}
