// What the head of a request asks for, and whether the server accepts it. Pure.
#ifndef FILA_SERVER_FRONTEND_HTTP_SERVER_HEAD_H_
#define FILA_SERVER_FRONTEND_HTTP_SERVER_HEAD_H_

#include <boost/beast/http/message.hpp>
#include <optional>
#include <string>

#include "server/frontend/http/server/message.h"

namespace fila::http {

using Head = boost::beast::http::request_header<>;

// The request without its body and certificate. HEAD becomes GET: only the connection treats them differently.
Request RequestOf(const Head& head);

// The host and port that the client asks for: from the target if that is a whole URL, or else from Host.
std::string HostOf(const Head& head);

// Whether a browser sends the request for a page that this server did not serve.
bool IsFromAnotherSite(const Head& head);

// The error for a request that is ambiguous, or whose body the server can't read.
std::optional<Response> RefuseForm(const Head& head);

}  // namespace fila::http

#endif  // FILA_SERVER_FRONTEND_HTTP_SERVER_HEAD_H_
