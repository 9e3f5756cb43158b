// Snapshot files. An input's checksums are corrected first. A file that is accepted has rows that a node can restore,
// and is refused after any damage.
#include <algorithm>
#include <cstring>
#include <optional>

#include "common/base/invariant.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/stubs/logging.h"
#include "server/common/consensus/crc32c.h"
#include "server/store/format_version.h"
#include "server/store/snapshot_file.h"
#include "tests/fuzz/target.h"

namespace fila::fuzz {
namespace {

using namespace std::string_literals;
using Chunks = std::vector<std::string>;

constexpr size_t kMagicBytes = 8;
constexpr size_t kLengthAt = 1;
constexpr size_t kCrcAt = 5;
constexpr size_t kContentAt = 9;

// SnapshotWriter asks only for the chunks.
class GivenState final : public store::StateReader {
 public:
  explicit GivenState(Chunks chunks) : chunks_(std::move(chunks)) {}
  absl::StatusOr<std::string> Next() override { return next_ < chunks_.size() ? chunks_[next_++] : ""; }
  const queue::AppliedState& applied() const override { return applied_; }
  const Configuration& configuration() const override { return configuration_; }
  uint64_t task_count() const override { return 0; }
  const store::StateTotals& totals() const override { return totals_; }

 private:
  Chunks chunks_;
  size_t next_ = 0;
  queue::AppliedState applied_;
  Configuration configuration_;
  store::StateTotals totals_;
};

std::string Write(const Chunks& chunks) {
  storage::v1::SnapshotHeader header;
  header.set_format(store::kFormatVersion);
  header.set_snapshot_id("one");
  store::SnapshotWriter writer(std::make_unique<GivenState>(chunks), header);
  std::string file;
  for (std::string part = *writer.Next(); !part.empty(); part = *writer.Next()) file += part;
  return file;
}

// Empty if the file is refused.
std::optional<Chunks> Read(std::string_view bytes) {
  const std::string path = ScratchPath("snapshot");
  WriteFile(path, bytes);
  const auto file = store::SnapshotFile::Open(path);
  if (!file.ok()) return std::nullopt;
  for (Chunks chunks;;) {
    const absl::StatusOr<std::string> chunk = (*file)->Next();
    if (!chunk.ok()) return std::nullopt;
    if (chunk->empty()) return chunks;
    chunks.push_back(*chunk);
  }
}

std::string WithRightChecksums(std::string file) {
  uint32_t length = 0;
  for (size_t at = kMagicBytes; at + kContentAt <= file.size(); at += kContentAt + length) {
    std::memcpy(&length, &file[at + kLengthAt], sizeof length);
    length = std::min(length, static_cast<uint32_t>(file.size() - at - kContentAt));
    std::memcpy(&file[at + kLengthAt], &length, sizeof length);
    const uint32_t crc = Crc32c(file.substr(at + kContentAt, length), Crc32c({&file[at], 1}));
    std::memcpy(&file[at + kCrcAt], &crc, sizeof crc);
    if (file[at] == 'E') file.resize(at + kContentAt + length);  // nothing after the end is read
  }
  return file;
}

// Every node applies these rows, so anything else would end all of them.
void CheckRows(const Chunks& chunks) {
  for (const std::string& chunk : chunks) {
    const auto size = static_cast<int>(chunk.size());
    google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(chunk.data()), size);
    const auto next = [&in] {
      int length = 0;
      std::string text;
      FILA_INVARIANT(in.ReadVarintSizeAsInt(&length) && in.ReadString(&text, length), "a chunk has whole rows");
      return text;
    };
    std::string last_key;
    while (in.CurrentPosition() < size) {
      const std::string key = next();
      FILA_INVARIANT(key > last_key, "keys are not empty, and ascend");
      last_key = key;
      next();
    }
  }
}

void Check(std::string_view input) {
  const google::protobuf::LogSilencer about_bad_utf8;
  std::string file = WithRightChecksums(std::string(input));
  const std::optional<Chunks> chunks = Read(file);
  if (!chunks) return;
  CheckRows(*chunks);
  FILA_INVARIANT(Read(Write(*chunks)) == chunks, "we read what we write");
  const uint32_t random = Crc32c(file);
  const size_t at = random % file.size();
  FILA_INVARIANT(!Read(file.substr(0, at)), "a file that is cut short is refused");
  file[at] = static_cast<char>(file[at] ^ 1 << (random >> 29));
  FILA_INVARIANT(!Read(file), "a flipped bit is noticed");
}

}  // namespace

Target SnapshotTarget() {
  return {.name = "Snapshot",
          .check = Check,
          .seeds = {Write({}), Write({"\1a\5first\1b\0"s, "\2cc\x80\1" + std::string(128, 'v')})},
          .words = {"R\3\0\0\0....\1z\0"s, "E\0\0\0\0...."s}};
}

}  // namespace fila::fuzz
