// HTTP requests and how to answer them. This uses no sockets.
#ifndef FILA_SERVER_FRONTEND_HTTP_SERVER_MESSAGE_H_
#define FILA_SERVER_FRONTEND_HTTP_SERVER_MESSAGE_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/frontend/shared/connections/quota.h"
#include "server/security/access.h"

namespace fila::http {

struct Request {
  std::string method;         // such as "GET"; that also stands for HEAD
  std::string path;           // as sent, without the query
  std::string query;          // as sent, without the question mark
  std::string authorization;  // the header; can be empty
  std::string certificate;    // PEM: the client's certificate, then its intermediate ones; can be empty
  std::string address;        // the client's IP address, without a port
  std::string body;
  std::string user_agent = {};  // the header; can be empty
  std::string cluster = {};     // the header Fila-Cluster; can be empty
};

// How the request proves who sent it. Refers to the request's texts.
security::Proof ProofOf(const Request& request);

struct Response {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  std::string body;
  std::vector<std::pair<std::string_view, std::string>> headers = {};
  connections::Share share = nullptr;  // of the budget for answers; kept until the connection has counted the body
};

// Whether the pages at `origin`, such as "http://127.0.0.1:8081", can use this server from a browser.
using Trusts = std::function<bool(const std::string& origin)>;

// Whether the handler of this request takes at most about a millisecond, and never blocks. It then runs on the server's
// thread, which asks this.
using IsQuick = std::function<bool(const Request&)>;

// Answers one request: with Send, or with Begin and any number of Writes. If it is destroyed without a complete answer,
// the connection closes. Thread-safe.
class Reply {
 public:
  // Called when the connection has taken the previous part, but not if it has closed. Runs on the server's thread, so
  // it must not block.
  using Sent = std::function<void()>;

  virtual ~Reply() = default;

  // Sends the whole response.
  virtual void Send(Response response) = 0;
  // Sends a response in parts that ends with the connection. Its body is the first part. Call Write only after `sent`.
  // A text/event-stream also gets what it needs to pass proxies, so each of its parts must be whole events.
  virtual void Begin(Response response, Sent sent) = 0;
  virtual void Write(std::string part, Sent sent) = 0;

  // For an answer that can take long: lifts the time limit. If the client leaves before it has the whole answer, calls
  // `gone` and closes the connection. `gone` runs on the server's thread, at once if the client has left already. A
  // later call replaces it. If it is null, the answer is sent even to a client that has closed its side.
  virtual void WaitFor(std::function<void()> gone) = 0;
};

// Runs on any of the server's threads, several at a time. Must not block for long.
using Handler = std::function<void(Request, std::shared_ptr<Reply>)>;

// By path. A path that ends with a slash stands for everything below it, except "/" itself.
using Handlers = std::map<std::string, Handler>;

// Answers GET and HEAD with `page`, and other methods with an error.
Handler Page(std::function<Response(const Request&)> page);

// Passes the request to the handler with the longest path that fits.
void Dispatch(const Handlers& handlers, Request request, std::shared_ptr<Reply> reply);

}  // namespace fila::http

#endif  // FILA_SERVER_FRONTEND_HTTP_SERVER_MESSAGE_H_
