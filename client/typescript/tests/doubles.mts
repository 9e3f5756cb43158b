// Must compile: what an application's unit tests put in the place of a queue, beside a handler that saves checkpoints.
import {Client, Queue} from "fila";
import type {Handler, Task, Worker} from "fila";

type Mails = Queue<string, void>;
declare const task: Task<string>, worker: Worker, spied: Parameters<Mails["work"]>;

export let kept: Handler<string, void>;
export const fake: Pick<Mails, "work"> = {
  work(handler) {
    kept = handler;
    return worker;
  },
};

spied[0](task);
spied[0].call(undefined, task);
export const made: Parameters<(typeof spied)[0]>[0] = task;

export class Logged extends Queue<string, void> {
  override work(handler: Handler<string, void>): Worker {
    return super.work(handler);
  }
}

new Client().queue<string, void>("mail").work((own) => own.saveCheckpoint(own.data.length));

// @ts-expect-error: this handler knows only some of the queue's tasks
new Client().queue<string | number, void>("mail").work((own: Task<string>) => void own);
