// The entry "fila/fetch": a producer that needs only fetch, for serverless and edge runtimes.

import {FilaError, unavailable} from "./errors.js";
import {FLAG, FUNCTION} from "./options.js";
import {allowsInsecureToken, checkProxyOfFetch, checkServers} from "./plain_text.js";
import {clientOptions, Producer, PRODUCER_OPTIONS, ProducerOptions} from "./producer.js";
import {Answer, checkedToken, headersOf, Transport, urlsOf} from "./transport.js";

export * from "./common.js";
export type {Queue} from "./queue.js";

export interface ClientOptions extends ProducerOptions {
  servers: string | readonly string[];
  /** Default: the global one. */
  fetch?: typeof fetch;
  /** For a runtime without environment variables. Default: FILA_CLIENT_ALLOW_INSECURE_TOKEN. */
  allowInsecureToken?: boolean;
}

/** Adds tasks and reads their results. It uses only the addresses that you give, and does nothing between calls. */
export class Client extends Producer {
  constructor(...given: [options: ClientOptions]) {
    const options = clientOptions<ClientOptions>(given, {...PRODUCER_OPTIONS, fetch: FUNCTION, allowInsecureToken: FLAG});
    const urls = urlsOf(options.servers ?? [], false), token = checkedToken(options.token ?? "");
    const guardsToken = token !== "" && !(options.allowInsecureToken ?? allowsInsecureToken());
    if (guardsToken) {
      checkServers(urls, "an https URL");
      checkProxyOfFetch(urls);
    }
    super(urls, transportOf(options.fetch, token), {discover: false, guardsToken, lasting: false}, options);
  }
}

function transportOf(given: typeof fetch | undefined, token: string): Transport {
  return {
    send(request) {
      const controller = new AbortController(), {url, method, body} = request;
      let fail: (error: FilaError) => void;
      const exchange = async (): Promise<Answer> => {
        try {
          const response = await (given ?? fetch)(url + request.path, {
            method, body, headers: headersOf(request, token), redirect: "manual", signal: controller.signal,
          });
          return {status: response.status, leader: Number(response.headers.get("fila-leader-id")), text: await response.text()};
        } catch (error) {
          const {cause, message} = error as {cause?: Error; message?: string};
          throw unavailable(`${url}: ${cause?.message || message}`, true);
        }
      };
      return {
        answer: new Promise((resolve, reject) => exchange().then(resolve, fail = reject)),
        abort(error) {
          fail(error);  // the program's own fetch may ignore the signal
          controller.abort();
        },
      };
    },
    drop: () => undefined,
  };
}
