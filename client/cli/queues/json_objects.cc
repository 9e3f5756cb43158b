#include "client/cli/queues/json_objects.h"

#include <algorithm>
#include <istream>
#include <string_view>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/text/text_file.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

constexpr size_t kObjectBytesMax = size_t{64} << 20;  // a payload has up to 8 MiB, and an escaped byte takes six
constexpr std::streamsize kJsonPieceBytes = 4 << 10;
// With the bytes of a byte-order mark: files that were joined have several.
constexpr std::string_view kSeparators = " \t\r\n,\xef\xbb\xbf";
constexpr char kCutShort[] = "the input ends too early; was it cut short?";

}  // namespace

// Waits for one byte, and puts all that came with it into text_, which is empty.
void JsonObjects::ReadPiece() {
  try {
    ended_ = in_.sgetc() == traits_type::eof();
    if (ended_) return;
    const std::streamsize ready = std::clamp<std::streamsize>(in_.in_avail(), 1, kJsonPieceBytes);
    text_.resize(static_cast<size_t>(ready));
    text_.resize(static_cast<size_t>(in_.sgetn(text_.data(), ready)));
  } catch (const std::ios_base::failure&) {
    text_.clear();
    problem_ = "the input can't be read";
  }
}

JsonObjects::int_type JsonObjects::underflow() {
  CountLines();
  object_bytes_ += text_.size();
  if (object_bytes_ > kObjectBytesMax) problem_ = "this is over 64 MiB, which is more than any task";
  text_.clear();
  counted_ = 0;
  if (!ended_ && problem_.empty()) ReadPiece();
  setg(text_.data(), text_.data(), text_.data() + text_.size());
  return text_.empty() ? traits_type::eof() : traits_type::to_int_type(text_[0]);
}

uint64_t JsonObjects::CountLines() {
  line_ += static_cast<uint64_t>(std::count(eback() + counted_, gptr(), '\n'));
  counted_ = static_cast<size_t>(gptr() - eback());
  return line_;
}

// Returns the next character, and leaves it unread.
JsonObjects::int_type JsonObjects::SkipSeparators() {
  for (int_type next = sgetc();; next = snextc()) {
    if (next == (in_array_ ? ']' : '[')) {
      in_array_ = !in_array_;
    } else if (kSeparators.find(traits_type::to_char_type(next)) == std::string_view::npos) {
      return next;
    }
  }
}

absl::StatusOr<bool> JsonObjects::Next(nlohmann::json& object) {
  object_bytes_ = 0;
  const int_type first = SkipSeparators();
  object_line_ = CountLines();
  if (first == '{') {
    try {
      std::istream text(this);
      text >> object;
      return true;
    } catch (const nlohmann::json::exception& error) {
      // The parser's own message would quote the payload.
      if (absl::StrContains(error.what(), "ill-formed UTF-8") && !text_.empty()) {
        return absl::InvalidArgumentError(absl::StrCat("this ", kIsNotUtf8));
      }
    }
  }
  if (text_.empty()) {
    if (first == traits_type::eof() && !in_array_ && problem_.empty()) return false;
    return absl::InvalidArgumentError(problem_.empty() ? kCutShort : problem_);
  }
  if (absl::StrContains(text_, '\0')) return absl::InvalidArgumentError(absl::StrCat("the input ", kHasZeroByte));
  if (first != '{') {
    return absl::InvalidArgumentError("this is not a JSON object; save tasks with fila task list --json --payload");
  }
  sungetc();
  return absl::InvalidArgumentError(
      absl::StrCat("this is not valid JSON", CountLines() == object_line_ ? "" : absl::StrCat("; see line ", line_)));
}

bool JsonObjects::Drained() {
  const std::string_view rest(gptr(), egptr());
  return rest.find_first_not_of(kSeparators) == std::string_view::npos && in_.in_avail() <= 0;
}

}  // namespace fila::cli
