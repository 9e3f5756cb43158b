// The thread that runs the keepers of all workers. Keepers with the same addresses and credentials share connections.

import {setDefaultResultOrder} from "node:dns";
import {MessagePort, parentPort, workerData} from "node:worker_threads";

import {Cluster} from "./cluster.js";
import {Keeper} from "./keeper.js";
import {Connection, KeeperSettings, ToWorker} from "./keeper_messages.js";
import {NodeTransport} from "./node_transport.js";

const links = new Map<string, ReturnType<typeof connect>>();

function connect({urls, files, discover, guardsToken}: Connection) {
  const transport = new NodeTransport(files);
  return {transport, cluster: new Cluster(urls, transport, {discover, guardsToken, lasting: true}), keepers: 0};
}

function start(settings: KeeperSettings, port: MessagePort): void {
  const key = JSON.stringify([settings.urls, settings.files, settings.discover, settings.guardsToken]);
  const link = links.get(key) ?? connect(settings);
  const keeper = new Keeper(settings, link.cluster, link.transport, (message) => port.postMessage(message));
  links.set(key, link);
  link.keepers++;
  port.on("message", (message) => keeper.hear(message)).on("close", () => {
    if (--link.keepers > 0) return;
    links.delete(key);
    link.cluster.close();
  });
}

if (workerData.dnsOrder) setDefaultResultOrder(workerData.dnsOrder);
parentPort?.on("message", ({settings, port}: {settings: KeeperSettings; port: MessagePort}) => {
  try {
    start(settings, port);
  } catch (error) {  // such as a missing token file, which must not end the other workers
    const last: ToWorker[] = [{kind: "failed", message: (error as Error).message, code: "INVALID_ARGUMENT", facts: {}}, {kind: "closed"}];
    for (const message of last) port.postMessage(message);
  }
});
