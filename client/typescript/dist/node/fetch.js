"use strict";
// The entry "fila/fetch": a producer that needs only fetch, for serverless and edge runtimes.
var __createBinding = (this && this.__createBinding) || (Object.create ? (function(o, m, k, k2) {
    if (k2 === undefined) k2 = k;
    var desc = Object.getOwnPropertyDescriptor(m, k);
    if (!desc || ("get" in desc ? !m.__esModule : desc.writable || desc.configurable)) {
      desc = { enumerable: true, get: function() { return m[k]; } };
    }
    Object.defineProperty(o, k2, desc);
}) : (function(o, m, k, k2) {
    if (k2 === undefined) k2 = k;
    o[k2] = m[k];
}));
var __exportStar = (this && this.__exportStar) || function(m, exports) {
    for (var p in m) if (p !== "default" && !Object.prototype.hasOwnProperty.call(exports, p)) __createBinding(exports, m, p);
};
Object.defineProperty(exports, "__esModule", { value: true });
exports.Client = void 0;
const errors_js_1 = require("./errors.js");
const options_js_1 = require("./options.js");
const plain_text_js_1 = require("./plain_text.js");
const producer_js_1 = require("./producer.js");
const transport_js_1 = require("./transport.js");
__exportStar(require("./common.js"), exports);
/** Adds tasks and reads their results. It uses only the addresses that you give, and does nothing between calls. */
class Client extends producer_js_1.Producer {
    constructor(...given) {
        const options = (0, producer_js_1.clientOptions)(given, { ...producer_js_1.PRODUCER_OPTIONS, fetch: options_js_1.FUNCTION, allowInsecureToken: options_js_1.FLAG });
        const urls = (0, transport_js_1.urlsOf)(options.servers ?? [], false), token = (0, transport_js_1.checkedToken)(options.token ?? "");
        const guardsToken = token !== "" && !(options.allowInsecureToken ?? (0, plain_text_js_1.allowsInsecureToken)());
        if (guardsToken) {
            (0, plain_text_js_1.checkServers)(urls, "an https URL");
            (0, plain_text_js_1.checkProxyOfFetch)(urls);
        }
        super(urls, transportOf(options.fetch, token), { discover: false, guardsToken, lasting: false }, options);
    }
}
exports.Client = Client;
function transportOf(given, token) {
    return {
        send(request) {
            const controller = new AbortController(), { url, method, body } = request;
            let fail;
            const exchange = async () => {
                try {
                    const response = await (given ?? fetch)(url + request.path, {
                        method, body, headers: (0, transport_js_1.headersOf)(request, token), redirect: "manual", signal: controller.signal,
                    });
                    return { status: response.status, leader: Number(response.headers.get("fila-leader-id")), text: await response.text() };
                }
                catch (error) {
                    const { cause, message } = error;
                    throw (0, errors_js_1.unavailable)(`${url}: ${cause?.message || message}`, true);
                }
            };
            return {
                answer: new Promise((resolve, reject) => exchange().then(resolve, fail = reject)),
                abort(error) {
                    fail(error); // the program's own fetch may ignore the signal
                    controller.abort();
                },
            };
        },
        drop: () => undefined,
    };
}
