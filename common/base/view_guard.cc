#include "common/base/view_guard.h"

#include <exception>
#include <stdexcept>
#include <string>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"

namespace fila {
namespace {

thread_local int views_open = 0;

}  // namespace

absl::Status GuardView(const std::function<void()>& view) {
  ++views_open;
  const auto closed = absl::MakeCleanup([] { --views_open; });
  try {
    view();
  } catch (const std::exception& error) {
    return absl::UnknownError(error.what());
  }
  return absl::OkStatus();
}

void LeaveView(std::string_view file, int line, std::string_view why) {
  if (views_open > 0) throw std::logic_error(absl::StrCat(std::string(why), " (", std::string(file), ":", line, ")"));
}

}  // namespace fila
