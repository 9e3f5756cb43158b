#include "client/cli/queues/json_objects.h"

#include <algorithm>
#include <array>
#include <istream>
#include <string_view>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

constexpr size_t kObjectBytesMax = size_t{64} << 20;  // a payload has up to 8 MiB, and an escaped byte takes six
constexpr std::streamsize kDecodedPieceBytes = 4 << 10;
constexpr size_t kCharacterBytesMax = 4;
// With the bytes of a byte-order mark: files that were joined have several.
constexpr std::string_view kSeparators = " \t\r\n,\xef\xbb\xbf";
constexpr char kCutShort[] = "the input ends too early; was it cut short?";

}  // namespace

// Waits for one byte, and takes what came with it.
bool JsonObjects::ReadPiece() {
  try {
    if (in_.sgetc() == traits_type::eof()) return false;
    std::array<char, kDecodedPieceBytes> piece{};
    const std::streamsize size =
        in_.sgetn(piece.data(), std::clamp<std::streamsize>(in_.in_avail(), 1, kDecodedPieceBytes));
    undecoded_.append(piece.data(), static_cast<size_t>(size));
    return true;
  } catch (const std::ios_base::failure&) {
    problem_ = "the input can't be read";
    return false;
  }
}

// Moves the whole characters at the start of undecoded_ to text_, which is empty.
void JsonObjects::DecodePiece() {
  if (!encoding_.has_value()) {
    if (undecoded_.size() < kCharacterBytesMax && !ended_) return;
    encoding_ = ExamineStart(undecoded_).encoding;
  }
  if (*encoding_ == Encoding::kBytes) return text_.swap(undecoded_);
  // DecodeAs drops a leading U+FEFF, which could belong to a payload here. So give it another one to drop.
  const std::string mark = *encoding_ == Encoding::kUtf16Big ? "\xfe\xff" : "\xff\xfe";
  for (size_t size = undecoded_.size(); size > 0; --size) {
    absl::StatusOr<std::string> text = DecodeAs(*encoding_, mark + undecoded_.substr(0, size));
    if (text.ok()) {
      text_ = *std::move(text);
      undecoded_.erase(0, size);
      return;
    }
    // Fewer bytes can be the start of a character.
    if (size == 1 && undecoded_.size() >= kCharacterBytesMax)
      problem_ = absl::StrCat("the input ", text.status().message());
  }
  if (ended_ && !undecoded_.empty() && problem_.empty()) problem_ = kCutShort;
}

JsonObjects::int_type JsonObjects::underflow() {
  CountLines();
  object_bytes_ += text_.size();
  if (object_bytes_ > kObjectBytesMax) problem_ = "this is over 64 MiB, which is more than any task";
  text_.clear();
  counted_ = 0;
  while (text_.empty() && !ended_ && problem_.empty()) {
    ended_ = !ReadPiece();
    DecodePiece();
  }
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
      if (!text_.empty()) {
        if (absl::StrContains(error.what(), "ill-formed UTF-8")) {
          return absl::InvalidArgumentError("this is not UTF-8, perhaps Windows-1252; save the file as UTF-8");
        }
        sungetc();
        return absl::InvalidArgumentError(absl::StrCat(
            "this is not valid JSON", CountLines() == object_line_ ? "" : absl::StrCat("; see line ", line_)));
      }
    }
  } else if (first != traits_type::eof()) {
    return absl::InvalidArgumentError("this is not a JSON object; save tasks with fila task list --json --payload");
  } else if (!in_array_ && problem_.empty()) {
    return false;
  }
  return absl::InvalidArgumentError(problem_.empty() ? kCutShort : problem_);
}

bool JsonObjects::Drained() {
  const std::string_view rest(gptr(), egptr());
  return rest.find_first_not_of(kSeparators) == std::string_view::npos && in_.in_avail() <= 0;
}

}  // namespace fila::cli
