// Keeps a worker's reserve short while its queue has tasks with no_reserve. A rate counts deliveries, so it holds for the
// starts of handlers only if each start follows its delivery closely. client/short_reserve.h has the same rule.

const WORK = 20;  // it holds what the handlers finish in this time
// It is short until this many other tasks have come in a row. The number doubles each time that it was too small.
// Otherwise, a task that comes rarely could meet a long reserve every time, and never begin.
const FIRST_QUIET_TASKS = 1000;

export class ShortReserve {
  private quietTasks = FIRST_QUIET_TASKS / 2;  // doubles before its first use
  private tasksLeft = 0;
  private perTask?: number;  // the time from one start to the next while tasks wait, as a moving average

  constructor(private readonly places: number) {}

  get isActive(): boolean {
    return this.tasksLeft > 0;
  }

  /** How many tasks the reserve can have. Those for the other places count too, because handlers share a thread. */
  get limit(): number {
    return this.isActive ? Math.max(Math.floor(WORK / (this.perTask ?? Infinity)) - (this.places - 1), 0) : Infinity;
  }

  /** A dequeue has brought so many tasks, of which `marked` have no_reserve. */
  took(tasks: number, marked: number): void {
    if (marked && !this.isActive) this.quietTasks *= 2;
    this.tasksLeft = marked ? this.quietTasks : Math.max(this.tasksLeft - tasks, 0);
  }

  /** One of so many running handlers has ended after this time. */
  handled(time: number, running: number): void {
    const perTask = time > WORK ? time : time / running;  // slow ones may all end together
    this.perTask = this.perTask === undefined ? perTask : this.perTask + (perTask - this.perTask) / 16;
  }

  /** The reserve has gone back. There is no new one until a handler has ended. */
  returned(): void {
    this.perTask = undefined;
  }
}
