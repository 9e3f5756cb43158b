export const FIRST_REQUEST = "0";
const random = new Uint16Array(4096);
let used = random.length;
function hex(bits, above = 0) {
    if (used === random.length) {
        if (globalThis.crypto)
            globalThis.crypto.getRandomValues(random);
        else
            random.forEach((_, at) => random[at] = Math.random() * 0x10000);
        used = 0;
    }
    return (random[used++] >> (16 - bits) | above).toString(16).padStart(4, "0");
}
export function newId() {
    const time = Date.now().toString(16).padStart(12, "0");
    return `${time.slice(0, 8)}-${time.slice(8)}-${hex(12, 0x7000)}-${hex(14, 0x8000)}-${hex(16)}${hex(16)}${hex(16)}`;
}
