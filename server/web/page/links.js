// Links to the views of a queue, a group, a task, a set and a worker.

import {el} from "./dom.js";

export const queueAddress = (name) => `#/queues/${encodeURIComponent(name)}`;
// `number` is that of a task in the history, because an id can be used again.
export const taskAddress = (queue, id, number) =>
    `${queueAddress(queue)}/tasks/${encodeURIComponent(id)}${Number(number) ? `?number=${number}` : ""}`;
export const groupAddress = (queue, {group, ready, end_time: ended}) =>
    `${queueAddress(queue)}?${new URLSearchParams({group})}${
        ended               ? "&state=ended"
            : Number(ready) ? "&state=ready"
                            : ""}`;
export const setAddress = (name) => `#/sets/${encodeURIComponent(name)}`;
export const workersAddress = (queue) => (queue ? `#/workers?${new URLSearchParams({queue})}` : "#/workers");

export const queueLink = (name) => el("a", {href: queueAddress(name)}, name);
export const taskLink = (queue, id, number) => el("a", {href: taskAddress(queue, id, number)}, id);
// For narrow cells. Generated ids begin with the time, so they differ at the end.
export const shortTaskLink = (queue, id) => el("a", {class: "mono", href: taskAddress(queue, id), title: id},
    /^[0-9a-f]{8}-[0-9a-f-]{27}$/.test(id) ? `…${id.slice(-8)}` : id);
export const setLink = (name) => el("a", {href: setAddress(name)}, name);
export const workerLink = (id) => (id ? el("a", {href: `#/workers/${encodeURIComponent(id)}`}, id) : "without an id");
