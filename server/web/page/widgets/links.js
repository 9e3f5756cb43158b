// Links to the views of a queue, a group, a task, a set and a worker.

import {el} from "../base/dom.js";

/** @type {(name: string) => string} */
export const queueAddress = (name) => `#/queues/${encodeURIComponent(name)}`;
// `number` is that of a task in the history, because an id can be used again.
/** @type {(queue: string, id: string, number?: api.Count) => string} */
export const taskAddress = (queue, id, number) =>
    `${queueAddress(queue)}/tasks/${encodeURIComponent(id)}${Number(number) ? `?number=${number}` : ""}`;
/** @type {(queue: string, of: {group: string, ready?: api.Count, end_time?: api.Time}) => string} */
export const groupAddress = (queue, {group, ready, end_time: ended}) =>
    `${queueAddress(queue)}?${new URLSearchParams({group})}${
        ended               ? "&state=ended"
            : Number(ready) ? "&state=ready"
                            : ""}`;
/** @type {(queue: string, group: string, state: keyof api.Failed) => string} */
export const failedOfGroupAddress = (queue, group, state) =>
    `${queueAddress(queue)}?${new URLSearchParams({group, state})}`;
/** @type {(name: string, members?: string) => string} */
export const setAddress = (name, members) => `#/sets/${encodeURIComponent(name)}${members ? `?state=${members}` : ""}`;
/** @type {(queue?: string) => string} */
export const workersAddress = (queue) => (queue ? `#/workers?${new URLSearchParams({queue})}` : "#/workers");

/** @type {(name: string) => Content} */
export const queueLink = (name) => el("a", {href: queueAddress(name)}, name);
/** @type {(queue: string, id: string, number?: api.Count) => Content} */
export const taskLink = (queue, id, number) => el("a", {href: taskAddress(queue, id, number)}, id);
// For narrow cells. Generated ids begin with the time, so they differ at the end.
/** @type {(queue: string, id: string) => Content} */
export const shortTaskLink = (queue, id) => el("a", {class: "mono", href: taskAddress(queue, id), title: id},
    /^[0-9a-f]{8}-[0-9a-f-]{27}$/.test(id) ? `…${id.slice(-8)}` : id);
/** @type {(name: string) => Content} */
export const setLink = (name) => el("a", {href: setAddress(name)}, name);
/** @type {(id: string) => Content} */
export const workerLink = (id) => (id ? el("a", {href: `#/workers/${encodeURIComponent(id)}`}, id) : "without an id");
