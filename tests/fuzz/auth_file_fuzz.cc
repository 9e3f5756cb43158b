// The auth file. Its errors are safe to log, its callers are well-formed, and no text hides a deep key from the limit.
#include "absl/strings/match.h"
#include "common/base/invariant.h"
#include "common/text/names.h"
#include "server/security/auth_file.h"
#include "tests/fuzz/target.h"
#include "tests/fuzz/toml_words.h"

namespace fila::fuzz {
namespace {

constexpr size_t kHashDigits = 64;

absl::StatusOr<std::shared_ptr<const security::AuthTable>> Parse(const std::string& text) {
  return security::ParseAuthFile("auth.toml", text);
}

void CheckTable(const security::AuthTable& table) {
  for (const auto& [hash, caller] : table.by_token) {
    FILA_INVARIANT(hash.size() == kHashDigits && hash.find_first_not_of("0123456789abcdef") == std::string::npos,
                   "a token's hash can be looked up");
    FILA_INVARIANT(caller != table.anonymous, "a token belongs to a named caller");
  }
  for (const auto& [name, caller] : table.by_certificate) {
    FILA_INVARIANT(!name.empty(), "a certificate without a name is nobody's");
    FILA_INVARIANT(caller != table.anonymous, "a certificate belongs to a named caller");
  }
  FILA_INVARIANT(table.anonymous == nullptr || table.anonymous->name == security::kAnonymous,
                 "strangers get no other caller's permissions");
}

void Check(std::string_view input) {
  const std::string text(input);
  const auto table = Parse(text);
  const std::string error(table.status().message());
  if (table.ok()) {
    CheckTable(**table);
  } else {
    FILA_INVARIANT(absl::IsInvalidArgument(table.status()) && error.starts_with("auth.toml:"), "errors name the file");
    FILA_INVARIANT(IsUtf8(error) && error.find('\n') == std::string::npos, "an error is one line of text");
  }
  if (absl::StrContains(error, "not valid TOML")) return;
  const absl::Status deep = Parse(text + "\na.b.c.d.e.f.g.h.i.j.k.l.m.n.o.p.q.r.s.t.u.v.w.x.y.z = 1").status();
  FILA_INVARIANT(absl::StrContains(deep.message(), "nested"), "the limit ends strings and comments where TOML does");
}

}  // namespace

Target AuthFileTarget() {
  return {.name = "AuthFile",
          .check = Check,
          .seeds = {"[[caller]]\nname = \"a\"\ntokens = [\"sha256:" + std::string(kHashDigits, 'F') + "\"]\n",
                    "[[caller]]  # it's ours\nname = 'b'\ncertificates = ['''b.example''']\nadmin = [\"\"\"*\"\"\"]\n",
                    R"(caller = [{name = "anonymous", enqueue = ["mail-*"], dequeue = ["a"], monitor = true}])"},
          .words = TomlWords()};
}

}  // namespace fila::fuzz
