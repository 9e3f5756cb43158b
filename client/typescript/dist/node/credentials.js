"use strict";
// A client's certificate and token, whose files can be replaced while it runs.
Object.defineProperty(exports, "__esModule", { value: true });
exports.Credentials = void 0;
const node_fs_1 = require("node:fs");
const node_tls_1 = require("node:tls");
const timers_js_1 = require("./timers.js");
const transport_js_1 = require("./transport.js");
const REPLACING_MOST = 10000; // files that stay broken for longer are not being replaced
class Credentials {
    /** Throws if the files can't be used. */
    constructor(files) {
        this.files = files;
        this.token = "";
        this.certificate = "";
        this.texts = "";
        if (!files.tlsCert !== !files.tlsKey)
            throw new TypeError("tlsCert and tlsKey must be given together");
        this.read();
    }
    /** Keeps what it has if the files can't be used. Returns whether somebody may be replacing them. */
    refresh() {
        try {
            this.read();
            this.brokenSince = undefined;
            return false;
        }
        catch {
            this.brokenSince ??= (0, timers_js_1.now)();
            return (0, timers_js_1.now)() < this.brokenSince + REPLACING_MOST;
        }
    }
    read() {
        const { tlsCa, tlsCert, tlsKey, token, tokenFile } = this.files;
        const [ca, cert, key, secret] = [tlsCa, tlsCert, tlsKey, tokenFile].map((path) => path ? (0, node_fs_1.readFileSync)(path, "utf8") : undefined);
        if (secret?.trim() === "")
            throw new TypeError(`${tokenFile} is empty`);
        this.token = (0, transport_js_1.checkedToken)(token ?? secret ?? "");
        const texts = JSON.stringify([ca, cert, key]);
        if (texts === this.texts || !(tlsCa || tlsCert))
            return;
        if ([ca, cert, key].some((text) => text !== undefined && !text.includes("-----BEGIN"))) {
            throw new TypeError(`one of these is not a PEM file: ${[tlsCa, tlsCert, tlsKey].filter(Boolean).join(", ")}`);
        }
        this.context = (0, node_tls_1.createSecureContext)({ ca, cert, key });
        [this.texts, this.certificate] = [texts, cert ?? ""];
    }
}
exports.Credentials = Credentials;
