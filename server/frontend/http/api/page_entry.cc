#include "server/frontend/http/api/page_entry.h"

#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/frontend/shared/access/permit.h"
#include "server/security/refusal_log.h"

namespace fila::rest {
namespace {

std::optional<http::Response> RefusalOfPage(const api::MethodRule* rule, const security::Access* access,
                                            const http::Request& request) {
  constexpr int kUnauthorized = 401;
  constexpr int kForbidden = 403;
  if (rule != nullptr && rule->scope == api::Scope::kPublic) return std::nullopt;
  absl::StatusOr<security::Caller> caller =
      access == nullptr ? security::Caller::Anyone() : access->Authenticate(http::ProofOf(request));
  if (!caller.ok()) {
    security::LogRefusedLogin("http", request.address, caller.status().message());
    return http::Response{.status = kUnauthorized,
                          .body = absl::StrCat(caller.status().message(), "\n"),
                          .headers = {{"WWW-Authenticate", "Bearer"}}};
  }
  const api::Permit permit{.rule = rule, .caller = *std::move(caller), .address = request.address};
  const api::Refusal denied = permit.Check(std::nullopt);
  if (!denied) return std::nullopt;
  permit.LogDenied(std::nullopt);
  return http::Response{.status = kForbidden, .body = denied->message + "\n"};
}

}  // namespace

http::Handlers BehindEntry(http::Handlers pages, const security::Access* access) {
  for (auto& [path, handler] : pages) {
    handler = [rule = api::RuleOfPage(path), access, page = std::move(handler)](http::Request request,
                                                                                std::shared_ptr<http::Reply> reply) {
      const std::optional<http::Response> refusal = RefusalOfPage(rule, access, request);
      if (!refusal) return page(std::move(request), std::move(reply));
      // As a page, so that a wrong verb gets 405 from every caller.
      http::Page([&refusal](const http::Request&) { return *refusal; })(std::move(request), std::move(reply));
    };
  }
  return pages;
}

}  // namespace fila::rest
