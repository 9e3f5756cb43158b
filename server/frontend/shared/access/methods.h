// The table of the API's methods: who can call each, whether calls are logged, and its HTTP route. The other pages of
// the HTTP port have rows too. Pure.
#ifndef FILA_SERVER_FRONTEND_SHARED_ACCESS_METHODS_H_
#define FILA_SERVER_FRONTEND_SHARED_ACCESS_METHODS_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/types/span.h"
#include "server/security/auth_file.h"

namespace fila::api {

// The HTTP API calls the gRPC services from within the process, and passes on its client's address under this name.
inline constexpr char kForwardedAddress[] = "fila-address-bin";

// For which queues the caller needs the permission.
enum class Scope : uint8_t {
  kQueue,       // the one in the request
  kQueueOrAll,  // the same, or all of them if the request names none
  kAllQueues,
  // One that the call learns later, from its stream's first message or from a stored schedule or set. A caller who has
  // the permission for no queue is refused at once.
  kLaterQueue,
  // Each of those that it learns later. The call goes on without the others, even if that is all of them.
  kEachQueue,
  kPublic,  // only for pages: none, and the node need not know the caller
};

constexpr bool IsCheckedLater(Scope scope) { return scope == Scope::kLaterQueue || scope == Scope::kEachQueue; }

// Whether the node logs each call that it admits.
enum class Audit : uint8_t { kQuiet, kAudited };

struct MethodRule {
  std::string_view method;                         // "fila.v1.QueueService.Dequeue", or the path of a page
  std::optional<security::Permission> permission;  // empty: every known caller can call it
  Scope scope;
  Audit audit;
  std::string_view verb = {};  // "POST"; empty: only gRPC has the method
  std::string_view path = {};  // "/v1/queues/{queue}/tasks:dequeue"; the names in braces are fields of the request
  std::string_view body = {};  // the field that the body contains; "*": the whole request; empty: there is no body
};

// In the order of the documentation.
absl::Span<const MethodRule> MethodRules();

// Null if the method has no row. Nobody can call such a method.
const MethodRule* RuleOf(std::string_view method);
// The same for a key of http::Handlers.
const MethodRule* RuleOfPage(std::string_view path);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_ACCESS_METHODS_H_
