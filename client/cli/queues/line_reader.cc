#include "client/cli/queues/line_reader.h"

#include <algorithm>
#include <ios>
#include <string_view>
#include <utility>

namespace fila::cli {
namespace {

constexpr size_t kLineBytesMax = size_t{4} << 20;       // longer lines are skipped
constexpr size_t kSkippedBytesMax = size_t{256} << 20;  // such a line may never end
constexpr std::streamsize kPieceBytes = 64 << 10;

}  // namespace

LineReader::LineReader(std::streambuf& in, InputKind kind, std::function<void(const std::string&)> warn)
    : in_(in), kind_(kind), warn_(kind == InputKind::kDetect ? std::move(warn) : nullptr) {}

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

void LineReader::Examine() {
  examined_ = true;
  for (size_t seen = 0; seen <= kLineBytesMax && buffer_.find('\n', seen) == std::string::npos;) {
    seen = buffer_.size();
    if (!Fill()) break;
  }
  const TextStart start = ExamineStart(buffer_);
  bool all_crlf = buffer_.find('\n') != std::string::npos;
  for (size_t at = 0; at < buffer_.size() && all_crlf; ++at) {
    all_crlf = buffer_[at] != '\n' || (at > 0 && buffer_[at - 1] == '\r');
  }
  text_ = kind_ == InputKind::kText || (kind_ == InputKind::kDetect && (start.marked || all_crlf));
  if (text_ && (start.marked || kind_ == InputKind::kText)) encoding_ = start.encoding;
  if (encoding_ != start.encoding)
    WarnOnce("the input looks like UTF-16 without a byte-order mark, and keeps its bytes");
  if (encoding_ == Encoding::kUtf16Little) newline_.push_back('\0');
  if (encoding_ == Encoding::kUtf16Big) newline_.insert(0, 1, '\0');
}

void LineReader::WarnOnce(const std::string& what) {
  if (warn_) std::exchange(warn_, nullptr)(what);
}

// In UTF-16, only a whole character counts.
size_t LineReader::FindNewline(size_t from) const {
  size_t at = buffer_.find(newline_, from);
  while (at != std::string::npos && at % newline_.size() != 0) at = buffer_.find(newline_, at + 1);
  return at;
}

std::optional<absl::StatusOr<std::string>> LineReader::Read() {
  if (!examined_) Examine();
  if (encoding_ == Encoding::kUtf32) return absl::UnimplementedError("is UTF-32; save it as UTF-8");
  const size_t width = newline_.size();
  size_t skipped = 0;
  size_t end = FindNewline(begin_);
  while (end == std::string::npos) {
    buffer_.erase(0, std::exchange(begin_, 0));
    size_t seen = buffer_.size() / width * width;
    if (seen > kLineBytesMax * width) {
      skipped += seen;
      buffer_.erase(0, std::exchange(seen, 0));
    }
    if (skipped > kSkippedBytesMax) return absl::OutOfRangeError("has a line of over 256 MiB, far more than a payload");
    if (!Fill() && buffer_.empty() && skipped == 0) return std::nullopt;
    end = ended_ ? buffer_.size() : FindNewline(seen);
  }
  const std::string_view bytes = std::string_view(buffer_).substr(begin_, end - begin_);
  begin_ = std::min(end + width, buffer_.size());
  if (skipped > 0 || bytes.size() > kLineBytesMax * width) {
    return absl::InvalidArgumentError("the line is over 4 MiB; a payload has at most 1 MiB by default");
  }
  if (!text_) {
    if (bytes.ends_with('\r')) WarnOnce("lines end in a carriage return, which stays in their tasks");
    return std::string(bytes);
  }
  absl::StatusOr<std::string> line = DecodeAs(encoding_, bytes);
  if (line.ok() && line->empty() && ended_ && end == buffer_.size()) return std::nullopt;  // only a byte-order mark
  if (line.ok() && line->ends_with('\r')) line->pop_back();
  return line;
}

std::optional<absl::StatusOr<std::string>> LineReader::Next() {
  try {
    return Read();
  } catch (const std::ios_base::failure&) {
    return absl::DataLossError("can't be read");  // it is closed, or a directory
  }
}

}  // namespace fila::cli
