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
        const [ca, cert, key] = [tlsCa, tlsCert, tlsKey].map((path) => path ? readPem(path) : undefined);
        const secret = tokenFile ? textOf(tokenFile, (0, node_fs_1.readFileSync)(tokenFile)) : undefined;
        if (secret?.trim() === "")
            throw new TypeError(`${tokenFile} is empty`);
        this.token = (0, transport_js_1.checkedToken)(token ?? secret ?? "");
        const texts = JSON.stringify([ca, cert, key].map((bytes) => bytes?.toString("latin1")));
        if (texts === this.texts || !(tlsCa || tlsCert))
            return;
        this.context = (0, node_tls_1.createSecureContext)({ ca, cert, key });
        [this.texts, this.certificate] = [texts, cert?.toString("latin1") ?? ""];
    }
}
exports.Credentials = Credentials;
/** Any bytes can stand around the blocks. Drops a byte-order mark. */
function readPem(path) {
    const bytes = (0, node_fs_1.readFileSync)(path);
    if (bytes.includes("-----BEGIN"))
        return bytes.subarray(bytes.indexOf("\ufeff") === 0 ? 3 : 0);
    textOf(path, bytes); // throws if the encoding is the cause
    throw new TypeError(`${path} is not a PEM file`);
}
/** Drops a byte-order mark. UTF-16 without one is valid UTF-8, but has zeros. */
function textOf(path, bytes) {
    const text = new TextDecoder().decode(bytes);
    if (text.includes("\ufffd") || text.includes("\0"))
        throw new TypeError(`${path} is not UTF-8 text, but perhaps UTF-16 or binary; save it as UTF-8`);
    return text;
}
