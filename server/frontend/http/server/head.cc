#include "server/frontend/http/server/head.h"

#include <algorithm>
#include <boost/beast/http/rfc7230.hpp>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace fila::http {
namespace {

using Name = boost::beast::http::field;
using boost::beast::http::token_list;

constexpr unsigned kHttp11 = 11;

absl::string_view View(boost::beast::string_view text) { return {text.data(), text.size()}; }

struct Target {
  absl::string_view host;  // empty unless the target is a whole URL (RFC 9112, 3.2.2)
  absl::string_view rest;
};

Target TargetOf(const Head& head) {
  absl::string_view text = View(head.target());
  if (!absl::StartsWithIgnoreCase(text, "http://") && !absl::StartsWithIgnoreCase(text, "https://")) {
    return {.host = "", .rest = text};
  }
  text.remove_prefix(text.find("//") + 2);
  const size_t end = std::min(text.find_first_of("/?"), text.size());
  return {.host = text.substr(0, end), .rest = text.substr(end)};
}

// RFC 9112, 6.1 and 6.3. A proxy and this node could disagree about where any other such request ends.
std::optional<Response> RefuseTransferCoding(const Head& head) {
  if (head.count(Name::transfer_encoding) == 0) return std::nullopt;
  if (head.version() < kHttp11 || head.count(Name::content_length) > 0) {
    return Response{.status = 400, .body = "Transfer-Encoding needs HTTP/1.1, and no Content-Length beside it\n"};
  }
  const absl::string_view codings = View(head[Name::transfer_encoding]);
  if (head.count(Name::transfer_encoding) == 1 && absl::EqualsIgnoreCase(codings, "chunked")) return std::nullopt;
  const bool ends_in_chunks = absl::StrContains(codings, ',') && absl::EndsWithIgnoreCase(codings, "chunked");
  return Response{.status = ends_in_chunks ? 501 : 400, .body = "Transfer-Encoding must be just \"chunked\"\n"};
}

// Other values are ignored, because some clients put their character set there.
std::optional<Response> RefuseCompression(const Head& head) {
  for (const char* coding : {"gzip", "x-gzip", "deflate", "br", "zstd", "compress"}) {
    if (!token_list(head[Name::content_encoding]).exists(coding)) continue;
    return Response{.status = 415,
                    .body = absl::StrCat("Content-Encoding is ", coding, "; send the body without compression\n"),
                    .headers = {{"Accept-Encoding", "identity"}}};
  }
  return std::nullopt;
}

}  // namespace

Request RequestOf(const Head& head) {
  const absl::string_view target = TargetOf(head).rest;
  const size_t path_end = std::min(target.find('?'), target.size());
  Request request;
  request.method = head.method() == boost::beast::http::verb::head ? "GET" : std::string(head.method_string());
  request.path = path_end == 0 ? "/" : std::string(target.substr(0, path_end));
  request.query = std::string(target.substr(std::min(path_end + 1, target.size())));
  request.authorization = std::string(head[Name::authorization]);
  request.user_agent = std::string(head[Name::user_agent]);
  request.cluster = std::string(head["Fila-Cluster"]);
  return request;
}

std::string HostOf(const Head& head) {
  const absl::string_view host = TargetOf(head).host;
  return std::string(host.empty() ? View(head[Name::host]) : host);
}

bool IsFromAnotherSite(const Head& head) {
  const absl::string_view origin = View(head[Name::origin]);
  // No page can set this header, and it stays true behind a proxy that changes Host.
  if (origin.empty() || head["Sec-Fetch-Site"] == "same-origin") return false;
  const size_t scheme = origin.find("://");
  return scheme == absl::string_view::npos || !absl::EqualsIgnoreCase(origin.substr(scheme + 3), HostOf(head));
}

std::optional<Response> RefuseForm(const Head& head) {
  if (head.count(Name::host) > 1) return Response{.status = 400, .body = "the request has more than one Host\n"};
  if (head.count(Name::host) == 0 && head.version() >= 11) {
    return Response{.status = 400, .body = "HTTP/1.1 needs a Host header\n"};
  }
  if (std::optional<Response> refusal = RefuseTransferCoding(head)) return refusal;
  return RefuseCompression(head);
}

}  // namespace fila::http
