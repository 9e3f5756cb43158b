#include "client/cli/queues/line_reader.h"

#include <algorithm>
#include <ios>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/text/text_file.h"

namespace fila::cli {
namespace {

constexpr size_t kLineBytesMax = size_t{4} << 20;       // longer lines are skipped
constexpr size_t kSkippedBytesMax = size_t{256} << 20;  // such a line may never end
constexpr std::streamsize kPieceBytes = 64 << 10;

absl::Status NotText(uint64_t line, absl::string_view why) {
  return absl::FailedPreconditionError(
      absl::StrCat("is not text: line ", line, " ", why,
                   ". For binary data, use --file, or --raw, which keeps carriage returns too"));
}

}  // namespace

// Waits for one byte, and adds all that came with it. Returns false at the end of the input.
bool LineReader::Fill() {
  ended_ = ended_ || in_.sgetc() == std::streambuf::traits_type::eof();
  if (ended_) return false;
  const size_t before = buffer_.size();
  const std::streamsize ready = std::clamp<std::streamsize>(in_.in_avail(), 1, kPieceBytes);
  buffer_.resize(before + static_cast<size_t>(ready));
  buffer_.resize(before + static_cast<size_t>(in_.sgetn(&buffer_[before], ready)));
  return true;
}

std::optional<absl::StatusOr<std::string>> LineReader::Read() {
  size_t skipped = 0;
  size_t end = buffer_.find('\n', begin_);
  while (end == std::string::npos) {
    buffer_.erase(0, std::exchange(begin_, 0));
    if (buffer_.size() > kLineBytesMax) {
      skipped += buffer_.size();
      buffer_.clear();
    }
    if (skipped > kSkippedBytesMax) return absl::OutOfRangeError("has a line of over 256 MiB, far more than a payload");
    const size_t seen = buffer_.size();
    if (!Fill() && buffer_.empty() && skipped == 0) return std::nullopt;
    end = ended_ ? buffer_.size() : buffer_.find('\n', seen);
  }
  ++line_;
  const std::string_view bytes = std::string_view(buffer_).substr(begin_, end - begin_);
  begin_ = std::min(end + 1, buffer_.size());
  if (skipped > 0 || bytes.size() > kLineBytesMax) {
    return absl::InvalidArgumentError("the line is over 4 MiB; a payload has at most 1 MiB by default");
  }
  if (kind_ == InputKind::kRaw) return std::string(bytes);
  const std::string_view unmarked = WithoutMark(bytes);  // files that were joined have several marks
  if (unmarked.empty() && ended_) return std::nullopt;
  const absl::StatusOr<std::string_view> text = DecodeLine(unmarked);
  if (!text.ok()) return NotText(line_, text.status().message());
  // A first line of Russian or Chinese in UTF-16 can be valid UTF-8. The zero byte of its newline comes after it.
  if (const size_t zero = line_ == 1 ? buffer_.find('\0') : std::string::npos; zero != std::string::npos) {
    return NotText(1 + static_cast<uint64_t>(std::ranges::count(buffer_.substr(0, zero), '\n')), kHasZeroByte);
  }
  return std::string(*text);
}

bool LineReader::AwaitLine(const std::function<bool()>& await_more) {
  try {
    while (!ended_ && buffer_.size() - begin_ <= kLineBytesMax && buffer_.find('\n', begin_) == std::string::npos) {
      if (!await_more()) return false;
      Fill();
    }
  } catch (const std::ios_base::failure&) {
    return false;  // Next reports it
  }
  return true;
}

std::optional<absl::StatusOr<std::string>> LineReader::Next() {
  try {
    return Read();
  } catch (const std::ios_base::failure&) {
    return absl::DataLossError("can't be read");  // it is closed, or a directory
  }
}

}  // namespace fila::cli
