// A client's certificate and token, whose files can be replaced while it runs.

import {readFileSync} from "node:fs";
import {createSecureContext, SecureContext} from "node:tls";

import {now} from "./timers.js";
import {checkedToken} from "./transport.js";

const REPLACING_MOST = 10_000;  // files that stay broken for longer are not being replaced

export interface Files {
  tlsCa?: string;
  tlsCert?: string;
  tlsKey?: string;
  token?: string;
  tokenFile?: string;
}

export class Credentials {
  token = "";
  certificate = "";
  context?: SecureContext;
  private texts = "";
  private brokenSince?: number;

  /** Throws if the files can't be used. */
  constructor(private readonly files: Files) {
    if (!files.tlsCert !== !files.tlsKey) throw new TypeError("tlsCert and tlsKey must be given together");
    this.read();
  }

  /** Keeps what it has if the files can't be used. Returns whether somebody may be replacing them. */
  refresh(): boolean {
    try {
      this.read();
      this.brokenSince = undefined;
      return false;
    } catch {
      this.brokenSince ??= now();
      return now() < this.brokenSince + REPLACING_MOST;
    }
  }

  private read(): void {
    const {tlsCa, tlsCert, tlsKey, token, tokenFile} = this.files;
    const [ca, cert, key] = [tlsCa, tlsCert, tlsKey].map((path) => path ? readPem(path) : undefined);
    const secret = tokenFile ? textOf(tokenFile, readFileSync(tokenFile)) : undefined;
    if (secret?.trim() === "") throw new TypeError(`${tokenFile} is empty`);
    this.token = checkedToken(token ?? secret ?? "");
    const texts = JSON.stringify([ca, cert, key].map((bytes) => bytes?.toString("latin1")));
    if (texts === this.texts || !(tlsCa || tlsCert)) return;
    this.context = createSecureContext({ca, cert, key});
    [this.texts, this.certificate] = [texts, cert?.toString("latin1") ?? ""];
  }
}

/** Any bytes can stand around the blocks. Drops a byte-order mark. */
function readPem(path: string): Buffer {
  const bytes = readFileSync(path);
  if (bytes.includes("-----BEGIN")) return bytes.subarray(bytes.indexOf("\ufeff") === 0 ? 3 : 0);
  textOf(path, bytes);  // throws if the encoding is the cause
  throw new TypeError(`${path} is not a PEM file`);
}

/** Drops a byte-order mark. UTF-16 without one is valid UTF-8, but has zeros. */
function textOf(path: string, bytes: Buffer): string {
  const text = new TextDecoder().decode(bytes);
  if (text.includes("\ufffd") || text.includes("\0")) throw new TypeError(`${path} is not UTF-8 text, but perhaps UTF-16 or binary; save it as UTF-8`);
  return text;
}
