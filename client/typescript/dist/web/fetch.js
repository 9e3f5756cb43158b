import { unavailable } from "./errors.js";
import { FLAG, FUNCTION } from "./options.js";
import { allowsInsecureToken, checkProxyOfFetch, checkServers } from "./plain_text.js";
import { clientOptions, Producer, PRODUCER_OPTIONS } from "./producer.js";
import { checkedToken, headersOf, urlsOf } from "./transport.js";
export * from "./common.js";
export class Client extends Producer {
    constructor(...given) {
        const options = clientOptions(given, { ...PRODUCER_OPTIONS, fetch: FUNCTION, allowInsecureToken: FLAG });
        const urls = urlsOf(options.servers ?? [], false), token = checkedToken(options.token ?? "");
        const guardsToken = token !== "" && !(options.allowInsecureToken ?? allowsInsecureToken());
        if (guardsToken) {
            checkServers(urls, "an https URL");
            checkProxyOfFetch(urls);
        }
        super(urls, transportOf(options.fetch, token), { discover: false, guardsToken, lasting: false }, options);
    }
}
function transportOf(given, token) {
    return {
        send(request) {
            const controller = new AbortController(), { url, method, body } = request;
            let fail;
            const exchange = async () => {
                try {
                    const response = await (given ?? fetch)(url + request.path, {
                        method, body, headers: headersOf(request, token), redirect: "manual", signal: controller.signal,
                    });
                    return { status: response.status, leader: Number(response.headers.get("fila-leader-id")), text: await response.text() };
                }
                catch (error) {
                    const { cause, message } = error;
                    throw unavailable(`${url}: ${cause?.message || message}`, true);
                }
            };
            return {
                answer: new Promise((resolve, reject) => exchange().then(resolve, fail = reject)),
                abort(error) {
                    fail(error);
                    controller.abort();
                },
            };
        },
        drop: () => undefined,
    };
}
