"use strict";
// Looks up host names. Node does that in the thread pool, which handlers can fill for longer than a lease. So a new
// connection takes the last known address if the lookup is slow, or fails for now.
Object.defineProperty(exports, "__esModule", { value: true });
exports.lookup = void 0;
const dns = require("node:dns");
const timers_js_1 = require("./timers.js");
const PATIENCE = 100;
const names = new Map();
/** For the option `lookup` of a socket. */
function lookup(host, options, answer) {
    const key = JSON.stringify([host, options]), name = names.get(key) ?? {}, { last } = name;
    names.set(key, name);
    const pending = name.pending ??= new Promise((resolve) => dns.lookup(host, options, (...found) => resolve(found))).then((found) => {
        name.pending = undefined;
        if (found[0]?.code !== "EAI_AGAIN")
            name.last = found[0] ? undefined : found;
        return name.last ?? found;
    });
    void new Promise((resolve) => {
        const timer = last && (0, timers_js_1.after)(PATIENCE, () => resolve(last));
        void pending.then(resolve).then(() => (0, timers_js_1.cancel)(timer));
    }).then((found) => answer(...found));
}
exports.lookup = lookup;
