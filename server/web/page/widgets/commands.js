// The same action as commands for a terminal.

import {hasToken, mayGetToken} from "../data/api.js";
import {cluster} from "../data/cluster.js";
import {allNodes} from "../data/members.js";

const DEFAULT_SERVER = "127.0.0.1:50051";

// For sh, bash, zsh and fish. zsh expands a word that begins with "=", and fish reads backslashes between quotes.
const quote = (text) =>
    (/^[\w@+:,./-][\w@%+=:,./-]*$/.test(text) ? text : `'${String(text).replace(/['\\]/g, "'\\$&'")}'`);

// An option with a value that a user chose. As a word of its own, "--all" would be read as another option.
export const option = (name, value) => (/^\w/.test(value) ? [name, value] : [`${name}=${value}`]);

// The node that answers this page, by its address for gRPC.
const server = () =>
    allNodes(cluster.status).find((member) => member.node_id === cluster.status.node_id)?.address || DEFAULT_SERVER;

export function filaCommand(words) {
  const node = server() === DEFAULT_SERVER ? [] : ["--server", server()];
  return ["fila", ...node, ...words].map(quote).join(" ");
}

export function grpcurlCommand(method, request) {
  const plain = location.protocol === "http:" ? ["-plaintext"] : [];
  const sendsToken = hasToken() && mayGetToken(`${location.protocol}//${server()}`);
  const token = sendsToken ? ["-H \"authorization: Bearer $(cat \"$FILA_CLIENT_TOKEN_FILE\")\""] : [];
  return [
    "grpcurl", ...plain, ...token, "-d", quote(JSON.stringify(request)), quote(server()), `fila.v1.${method}`
  ].join(" ");
}
