import { readFileSync } from "node:fs";
import { createSecureContext } from "node:tls";
import { now } from "./timers.js";
import { checkedToken } from "./transport.js";
const REPLACING_MOST = 10000;
export class Credentials {
    constructor(files) {
        this.files = files;
        this.token = "";
        this.certificate = "";
        this.texts = "";
        if (!files.tlsCert !== !files.tlsKey)
            throw new TypeError("tlsCert and tlsKey must be given together");
        this.read();
    }
    refresh() {
        try {
            this.read();
            this.brokenSince = undefined;
            return false;
        }
        catch {
            this.brokenSince ??= now();
            return now() < this.brokenSince + REPLACING_MOST;
        }
    }
    read() {
        const { tlsCa, tlsCert, tlsKey, token, tokenFile } = this.files;
        const [ca, cert, key] = [tlsCa, tlsCert, tlsKey].map((path) => path ? readPem(path) : undefined);
        const secret = tokenFile ? textOf(tokenFile, readFileSync(tokenFile)) : undefined;
        if (secret?.trim() === "")
            throw new TypeError(`${tokenFile} is empty`);
        this.token = checkedToken(token ?? secret ?? "");
        const texts = JSON.stringify([ca, cert, key].map((bytes) => bytes?.toString("latin1")));
        if (texts === this.texts || !(tlsCa || tlsCert))
            return;
        this.context = createSecureContext({ ca, cert, key });
        [this.texts, this.certificate] = [texts, cert?.toString("latin1") ?? ""];
    }
}
function readPem(path) {
    const bytes = readFileSync(path);
    if (bytes.includes("-----BEGIN"))
        return bytes.subarray(bytes.indexOf("\ufeff") === 0 ? 3 : 0);
    textOf(path, bytes);
    throw new TypeError(`${path} is not a PEM file`);
}
function textOf(path, bytes) {
    const text = new TextDecoder().decode(bytes);
    if (text.includes("\ufffd") || text.includes("\0"))
        throw new TypeError(`${path} is not UTF-8 text, but perhaps UTF-16 or binary; save it as UTF-8`);
    return text;
}
