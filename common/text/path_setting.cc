#include "common/text/path_setting.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "common/text/escape.h"

namespace fila {
namespace {

struct PathLeftover {
  const char* what;
  const char* remedy;
};

std::optional<PathLeftover> LeftoverIn(const std::string& path) {
  if (path.empty()) return std::nullopt;
  const auto has_at_an_end = [&path](absl::string_view any) {
    return absl::StrContains(any, path.front()) || absl::StrContains(any, path.back());
  };
  if (absl::StrContains(path, '\r')) return {{"has a carriage return", "save the file that sets it with LF, not CRLF"}};
  if (has_at_an_end("\"'`")) return {{"has quotes as a part of its value", "remove them"}};
  if (has_at_an_end(" \t")) return {{"begins or ends with white space", "remove it"}};
  if (absl::StrContains(path, " #") || absl::StrContains(path, "\t#")) {
    return {{"has a comment as a part of its value", "put the comment on a line of its own"}};
  }
  if (std::ranges::any_of(path, absl::ascii_iscntrl)) return {{"has a control character", "remove it"}};
  if (path.front() == '~') return {{"begins with ~, which only a shell expands", "write the full path"}};
  if (path.front() == '$' || absl::StrContains(path, "${")) {
    return {{"has a variable that was not expanded", "write the full path"}};
  }
  return std::nullopt;
}

}  // namespace

std::string FilePathProblem(const std::string& path) {
  const std::optional<PathLeftover> leftover = LeftoverIn(path);
  std::error_code error;
  if (!leftover.has_value() || std::filesystem::exists(path, error)) return "";
  return absl::StrCat(leftover->what, "; ", leftover->remedy);
}

std::string DirectoryPathProblem(const std::string& path) {
  const std::optional<PathLeftover> leftover = LeftoverIn(path);
  if (!leftover.has_value()) return "";
  std::error_code error;
  const bool has_files = std::filesystem::exists(path, error) && !std::filesystem::is_empty(path, error);
  if (!has_files) return absl::StrCat(leftover->what, "; ", leftover->remedy);
  const std::string full = std::filesystem::absolute(path, error).string();
  return absl::StrCat(leftover->what,
                      ". A directory with exactly this name has files, so don't just correct the setting, or they are "
                      "left behind. Move it to a plain path that does not exist yet, and set that path: mv -T $'",
                      EscapeLine(absl::StrReplaceAll(full, {{"\\", "\\\\"}, {"'", "\\'"}})), "' NEW_PATH");
}

}  // namespace fila
