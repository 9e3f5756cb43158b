#include "server/frontend/http/server/message.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "server/common/logged_view.h"

namespace fila::http {
namespace {

const Handler* Find(const Handlers& handlers, const std::string& path) {
  // The longest path that is a prefix comes last before `path` itself, among those that are prefixes.
  for (auto next = handlers.upper_bound(path); next != handlers.begin();) {
    --next;
    const bool is_folder = next->first.size() > 1 && next->first.back() == '/';
    if (next->first == path || (is_folder && absl::StartsWith(path, next->first))) {
      return &next->second;
    }
  }
  return nullptr;
}

}  // namespace

security::Proof ProofOf(const Request& request) {
  return {.authorization = request.authorization,
          .certificate = {.leaf = request.certificate, .chain = request.certificate}};
}

Handler Page(std::function<Response(const Request&)> page) {
  return [page = std::move(page)](const Request& request, const std::shared_ptr<Reply>& reply) {
    if (request.method != "GET") {
      return reply->Send({.status = 405, .body = "only GET and HEAD\n", .headers = {{"Allow", "GET, HEAD"}}});
    }
    Response response;
    if (!RunView("page", [&] { response = page(request); })) {
      response = {.status = 500, .body = "the node could not make this page; its log says why\n"};
    }
    reply->Send(std::move(response));
  };
}

void Dispatch(const Handlers& handlers, Request request, std::shared_ptr<Reply> reply) {
  if (const Handler* handler = Find(handlers, request.path)) return (*handler)(std::move(request), std::move(reply));
  Response absent{.status = 404, .body = "not found; this server has:"};
  for (const auto& [path, unused] : handlers) absl::StrAppend(&absent.body, " ", path);
  absent.body += "\n";
  reply->Send(std::move(absent));
}

}  // namespace fila::http
