#include "server/web/assets.h"

#include <openssl/sha.h>

#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "server/web/embedded.h"

namespace fila::web {
namespace {

std::string TypeOf(absl::string_view name) {
  if (absl::EndsWith(name, ".js")) return "text/javascript; charset=utf-8";
  if (absl::EndsWith(name, ".css")) return "text/css; charset=utf-8";
  if (absl::EndsWith(name, ".svg")) return "image/svg+xml";
  return "text/html; charset=utf-8";
}

// What allows the script that stands in the file itself. Empty if it has none.
std::string InlineScriptSource(std::string_view file) {
  constexpr std::string_view kBegin = "<script>";
  const size_t begin = file.find(kBegin);
  if (begin == std::string_view::npos) return "";
  file.remove_prefix(begin + kBegin.size());
  const std::string_view script = file.substr(0, file.find("</script>"));
  std::string hash(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(script.data()), script.size(),
         reinterpret_cast<unsigned char*>(hash.data()));
  return absl::StrCat(" 'sha256-", absl::Base64Escape(hash), "'");
}

// Only the page's own files can run or load, so text from a task can't become a program, even if the page has a bug.
std::string Policy(const std::string& script, const std::vector<std::string>& origins) {
  return absl::StrCat("default-src 'none'; script-src 'self'", script,
                      "; style-src 'self'; img-src 'self'; connect-src 'self' ", absl::StrJoin(origins, " "),
                      "; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
                      "require-trusted-types-for 'script'");
}

}  // namespace

http::Handlers Assets(std::function<std::vector<std::string>()> origins) {
  http::Handlers handlers;
  for (const EmbeddedFile& file : EmbeddedFiles()) {
    const std::string path =
        file.name == "index.html" ? "/" : absl::StrCat("/", absl::string_view(file.name.data(), file.name.size()));
    const std::string script = path == "/" ? InlineScriptSource(file.content) : "";
    handlers.emplace(path, http::Page([&file, script, origins](const http::Request&) {
                       return http::Response{.content_type = TypeOf({file.name.data(), file.name.size()}),
                                             .body = std::string(file.content),
                                             .headers = {{"Content-Security-Policy", Policy(script, origins())},
                                                         {"X-Content-Type-Options", "nosniff"},
                                                         {"Referrer-Policy", "no-referrer"},
                                                         {"Cache-Control", "no-cache"}}};
                     }));
  }
  return handlers;
}

}  // namespace fila::web
