import { FilaError } from "./errors.js";
import { VERSION } from "./version.js";
export const LIBRARY = `fila-typescript/${VERSION}`;
export function headersOf(request, token) {
    const headers = { "user-agent": LIBRARY };
    if (request.body !== undefined)
        headers["content-type"] = "application/json";
    if (request.cluster)
        headers["fila-cluster"] = request.cluster;
    if (token)
        headers.authorization = `Bearer ${token}`;
    return headers;
}
export function checkedToken(text) {
    const token = text.trim();
    if (/^[!-~]*$/.test(token))
        return token;
    throw new FilaError("the token must be one line of visible ASCII characters", "INVALID_ARGUMENT");
}
export function urlsOf(servers, secure) {
    const addresses = (typeof servers === "string" ? servers : servers.join(",")).split(/[,\s]+/).filter(Boolean);
    const urls = addresses.map((address) => {
        const url = parsed(address.includes("://") ? address : `${secure ? "https" : "http"}://${address}`);
        const isPlain = url && /^https?:$/.test(url.protocol) && !(url.username || url.password || url.search || url.hash);
        if (!url || !isPlain)
            throw new TypeError('a server must look like "10.0.0.1:8080" or "https://example.com/fila"');
        if (secure && url.protocol === "http:")
            throw new TypeError(`TLS is set up, but ${url.origin} would not use it`);
        return url.origin + url.pathname.replace(/\/+$/, "");
    });
    if (urls.length === 0)
        throw new TypeError("servers is empty");
    return [...new Set(urls)];
}
export function parsed(url) {
    try {
        return new URL(url);
    }
    catch {
        return undefined;
    }
}
