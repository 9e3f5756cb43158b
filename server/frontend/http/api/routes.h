// Which HTTP request stands for which gRPC method. Pure.
#ifndef FILA_SERVER_FRONTEND_HTTP_API_ROUTES_H_
#define FILA_SERVER_FRONTEND_HTTP_API_ROUTES_H_

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/types/span.h"
#include "server/frontend/shared/access/methods.h"

namespace fila::rest {

using Route = api::MethodRule;

// The methods that have a route, in the order of the documentation.
absl::Span<const Route> Routes();

// Whether a field can have any character. In a path, such a field comes last.
inline bool IsFreeText(std::string_view field) { return field == "task_id" || field == "group"; }

struct Match {
  const Route* route = nullptr;               // null: no route has this path and verb
  std::map<std::string, std::string> fields;  // from the path
  std::vector<std::string> verbs;             // of all routes with this path
};

// `path` is still percent-encoded.
Match FindRoute(std::string_view verb, std::string_view path);

// Replaces %XX by the byte that it stands for. Invalid ones stay.
std::string Decode(std::string_view text);

}  // namespace fila::rest

#endif  // FILA_SERVER_FRONTEND_HTTP_API_ROUTES_H_
