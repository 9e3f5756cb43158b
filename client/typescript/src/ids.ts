// UUIDs of version 7. They sort by time, so the nodes write them close together.

/** The request id for a task whose id this package has made. No other call has that task id, so a constant is enough. */
export const FIRST_REQUEST = "0";

const random = new Uint16Array(4096);
let used = random.length;

function hex(bits: number, above = 0): string {
  if (used === random.length) {
    // Node 18 has no global crypto. An id must be unique, but is no secret.
    if (globalThis.crypto) globalThis.crypto.getRandomValues(random);
    else random.forEach((_, at) => random[at] = Math.random() * 0x10000);
    used = 0;
  }
  return (random[used++] >> (16 - bits) | above).toString(16).padStart(4, "0");
}

export function newId(): string {
  const time = Date.now().toString(16).padStart(12, "0");
  return `${time.slice(0, 8)}-${time.slice(8)}-${hex(12, 0x7000)}-${hex(14, 0x8000)}-${hex(16)}${hex(16)}${hex(16)}`;
}
