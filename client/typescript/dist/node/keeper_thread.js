"use strict";
// The thread that runs the keepers of all workers. Keepers with the same addresses and credentials share connections.
Object.defineProperty(exports, "__esModule", { value: true });
const node_dns_1 = require("node:dns");
const node_worker_threads_1 = require("node:worker_threads");
const cluster_js_1 = require("./cluster.js");
const keeper_js_1 = require("./keeper.js");
const node_transport_js_1 = require("./node_transport.js");
const links = new Map();
function connect({ urls, files, discover, guardsToken }) {
    const transport = new node_transport_js_1.NodeTransport(files);
    return { transport, cluster: new cluster_js_1.Cluster(urls, transport, { discover, guardsToken, lasting: true }), keepers: 0 };
}
function start(settings, port) {
    const key = JSON.stringify([settings.urls, settings.files, settings.discover, settings.guardsToken]);
    const link = links.get(key) ?? connect(settings);
    const keeper = new keeper_js_1.Keeper(settings, link.cluster, link.transport, (message) => port.postMessage(message));
    links.set(key, link);
    link.keepers++;
    port.on("message", (message) => keeper.hear(message)).on("close", () => {
        if (--link.keepers > 0)
            return;
        links.delete(key);
        link.cluster.close();
    });
}
if (node_worker_threads_1.workerData.dnsOrder)
    (0, node_dns_1.setDefaultResultOrder)(node_worker_threads_1.workerData.dnsOrder);
node_worker_threads_1.parentPort?.on("message", ({ settings, port }) => {
    try {
        start(settings, port);
    }
    catch (error) { // such as a missing token file, which must not end the other workers
        const last = [{ kind: "failed", message: error.message, code: "INVALID_ARGUMENT", facts: {} }, { kind: "closed" }];
        for (const message of last)
            port.postMessage(message);
    }
});
