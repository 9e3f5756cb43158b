#include "client/cli/base/progress.h"

#include <ostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "client/cli/base/output.h"

namespace fila::cli {
namespace {

using std::chrono::steady_clock;

constexpr auto kRedraw = std::chrono::milliseconds(100);
constexpr uint64_t kBarWidth = 30;
constexpr char kClearLine[] = "\r\033[K";

}  // namespace

Progress::Progress(Console& console, std::string what, uint64_t total)
    : console_(console), what_(std::move(what)), total_(total), began_(steady_clock::now()), drawn_(began_) {}

Progress::~Progress() { Clear(); }

void Progress::Clear() {
  std::lock_guard lock(mutex_);
  ClearLocked();
}

void Progress::ClearLocked() {
  if (std::exchange(visible_, false)) console_.err << kClearLine << std::flush;
}

void Progress::Write(std::string_view text) {
  if (text.empty()) return;
  std::lock_guard lock(mutex_);
  ClearLocked();
  console_.err << text << std::flush;
  in_line_ = text.back() != '\n';
}

void Progress::Say(std::string_view message) { Write(absl::StrCat("fila: ", Escape(message), "\n")); }

void Progress::Update(uint64_t done, uint64_t failed) {
  std::lock_guard lock(mutex_);
  if (!IsDue()) return;
  const double seconds = std::chrono::duration<double>(drawn_ - began_).count();
  std::string text = absl::StrFormat("  %.0f/s", static_cast<double>(done) / seconds);
  if (failed > 0) absl::StrAppend(&text, "  ", failed, " failed");
  Draw(done, text);
}

void Progress::Show(uint64_t done, std::string_view text) {
  std::lock_guard lock(mutex_);
  if (IsDue()) Draw(done, text);
}

bool Progress::IsDue() {
  const auto now = steady_clock::now();
  if (!console_.err_is_terminal || in_line_ || now - drawn_ < kRedraw) return false;
  drawn_ = now;
  return true;
}

void Progress::Draw(uint64_t done, std::string_view text) {
  visible_ = true;
  std::string line = absl::StrCat(what_, " ");
  if (total_ > 0) {
    const uint64_t filled = std::min(done, total_) * kBarWidth / total_;
    absl::StrAppend(&line, "[", std::string(filled, '#'), std::string(kBarWidth - filled, '.'), "] ", done, "/",
                    total_);
  } else {
    absl::StrAppend(&line, done);
  }
  console_.err << kClearLine << line << text << std::flush;
}

}  // namespace fila::cli
