import * as dns from "node:dns";
import { after, cancel } from "./timers.js";
const PATIENCE = 100;
const names = new Map();
export function lookup(host, options, answer) {
    const key = JSON.stringify([host, options]), name = names.get(key) ?? {}, { last } = name;
    names.set(key, name);
    const pending = name.pending ??= new Promise((resolve) => dns.lookup(host, options, (...found) => resolve(found))).then((found) => {
        name.pending = undefined;
        if (found[0]?.code !== "EAI_AGAIN")
            name.last = found[0] ? undefined : found;
        return name.last ?? found;
    });
    void new Promise((resolve) => {
        const timer = last && after(PATIENCE, () => resolve(last));
        void pending.then(resolve).then(() => cancel(timer));
    }).then((found) => answer(...found));
}
