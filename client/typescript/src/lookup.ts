// Looks up host names. Node does that in the thread pool, which handlers can fill for longer than a lease. So a new
// connection takes the last known address if the lookup is slow, or fails for now.

import * as dns from "node:dns";

import {after, cancel} from "./timers.js";

const PATIENCE = 100;

type Found = [error: NodeJS.ErrnoException | null, address: string, family: number];

const names = new Map<string, {last?: Found; pending?: Promise<Found>}>();

/** For the option `lookup` of a socket. */
export function lookup(host: string, options: dns.LookupOptions, answer: (...found: Found) => void): void {
  const key = JSON.stringify([host, options]), name = names.get(key) ?? {}, {last} = name;
  names.set(key, name);
  const pending = name.pending ??= new Promise<Found>((resolve) => dns.lookup(host, options, (...found) => resolve(found as Found))).then((found) => {
    name.pending = undefined;
    if (found[0]?.code !== "EAI_AGAIN") name.last = found[0] ? undefined : found;
    return name.last ?? found;
  });
  void new Promise<Found>((resolve) => {
    const timer = last && after(PATIENCE, () => resolve(last));
    void pending.then(resolve).then(() => cancel(timer));
  }).then((found) => answer(...found));
}
