#include "server/frontend/http/api/routes.h"

#include <charconv>
#include <optional>

#include "common/text/follow_up_id.h"

namespace fila::rest {
namespace {

// What the names in `pattern` stand for; empty: the path does not match.
std::optional<std::map<std::string, std::string>> Fields(std::string_view pattern, std::string_view path) {
  // Most routes differ at their end.
  if (!path.ends_with(pattern.substr(pattern.rfind('}') + 1))) return std::nullopt;
  std::map<std::string, std::string> fields;
  while (true) {
    const size_t name = pattern.find('{');
    if (name == std::string_view::npos) return pattern == path ? std::optional(fields) : std::nullopt;
    if (path.substr(0, name) != pattern.substr(0, name)) return std::nullopt;
    const size_t name_end = pattern.find('}', name);
    const std::string_view field = pattern.substr(name + 1, name_end - name - 1);
    pattern.remove_prefix(name_end + 1);
    path.remove_prefix(name);
    // A name ends at the next slash, or at the action, such as ":pause".
    const size_t end = pattern.empty() ? path.size() : path.find(pattern[0]);
    const std::string_view value = path.substr(0, end);
    if (end == std::string_view::npos || value.empty()) return std::nullopt;
    const char* const ends = SetNumberIn(value) == 0 ? "/:" : "/";  // a follow-up's id can stand for its set
    if (!IsFreeText(field) && value.find_first_of(ends) != std::string_view::npos) return std::nullopt;
    fields.emplace(field, Decode(value));
    path.remove_prefix(end);
  }
}

}  // namespace

absl::Span<const Route> Routes() {
  static const std::vector<Route> routes = [] {
    std::vector<Route> all(api::MethodRules().begin(), api::MethodRules().end());
    std::erase_if(all, [](const Route& route) { return route.verb.empty(); });
    return all;
  }();
  return routes;
}

Match FindRoute(std::string_view verb, std::string_view path) {
  Match match;
  for (const Route& route : Routes()) {
    std::optional<std::map<std::string, std::string>> fields = Fields(route.path, path);
    if (!fields.has_value()) continue;
    match.verbs.emplace_back(route.verb);
    if (route.verb != verb || match.route != nullptr) continue;
    match.route = &route;
    match.fields = *std::move(fields);
  }
  return match;
}

std::string Decode(std::string_view text) {
  std::string decoded;
  for (size_t i = 0; i < text.size(); ++i) {
    unsigned char byte = 0;
    const bool escaped = text[i] == '%' && i + 2 < text.size() &&
                         std::from_chars(&text[i + 1], &text[i + 1] + 2, byte, 16).ptr == &text[i + 1] + 2;
    if (!escaped) {
      decoded += text[i];
      continue;
    }
    decoded += static_cast<char>(byte);
    i += 2;
  }
  return decoded;
}

}  // namespace fila::rest
