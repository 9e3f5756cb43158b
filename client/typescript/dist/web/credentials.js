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
        const [ca, cert, key, secret] = [tlsCa, tlsCert, tlsKey, tokenFile].map((path) => path ? readFileSync(path, "utf8") : undefined);
        if (secret?.trim() === "")
            throw new TypeError(`${tokenFile} is empty`);
        this.token = checkedToken(token ?? secret ?? "");
        const texts = JSON.stringify([ca, cert, key]);
        if (texts === this.texts || !(tlsCa || tlsCert))
            return;
        if ([ca, cert, key].some((text) => text !== undefined && !text.includes("-----BEGIN"))) {
            throw new TypeError(`one of these is not a PEM file: ${[tlsCa, tlsCert, tlsKey].filter(Boolean).join(", ")}`);
        }
        this.context = createSecureContext({ ca, cert, key });
        [this.texts, this.certificate] = [texts, cert ?? ""];
    }
}
