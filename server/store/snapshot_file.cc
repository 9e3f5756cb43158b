#include "server/store/snapshot_file.h"

#include <cerrno>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/uuid.h"
#include "server/common/consensus/crc32c.h"
#include "server/common/other_format.h"
#include "server/store/chunk_reader.h"
#include "server/store/format_version.h"

namespace fila::store {
namespace {

constexpr std::string_view kMagic = "FILASNAP";
constexpr size_t kFrameHeadBytes = 9;
constexpr uint32_t kFrameBytesMax = uint32_t{64} << 20;

void PutU32(uint32_t value, std::string* out) {
  for (int i = 0; i < 4; ++i) out->push_back(static_cast<char>(value >> (8 * i)));
}

uint32_t GetU32(const char* bytes) {
  uint32_t value = 0;
  for (int i = 3; i >= 0; --i) value = value << 8 | static_cast<uint8_t>(bytes[i]);
  return value;
}

uint32_t CrcOf(char kind, std::string_view content) { return Crc32c(content, Crc32c({&kind, 1})); }

std::string Frame(char kind, std::string_view content) {
  std::string frame(1, kind);
  PutU32(static_cast<uint32_t>(content.size()), &frame);
  PutU32(CrcOf(kind, content), &frame);
  return frame.append(content);
}

}  // namespace

storage::v1::SnapshotHeader NewHeader(const StateReader& state, ClockPair clocks) {
  storage::v1::SnapshotHeader header;
  header.set_format(kFormatVersion);
  header.set_snapshot_id(MakeUuid());
  header.set_index(state.applied().index);
  header.set_tasks(state.task_count());
  header.set_cluster_time_us(clocks.cluster_us);
  header.set_wall_time_us(clocks.wall_us);
  return header;
}

absl::StatusOr<std::string> SnapshotWriter::Next() {
  switch (step_) {
    case Step::kHeader:
      step_ = Step::kRows;
      return std::string(kMagic) + Frame('H', header_.SerializeAsString());
    case Step::kRows: {
      const absl::StatusOr<std::string> rows = state_->Next();
      if (!rows.ok()) return rows.status();
      if (!rows->empty()) return Frame('R', *rows);
      step_ = Step::kDone;
      return Frame('E', "");
    }
    case Step::kDone:
      break;
  }
  return "";
}

absl::StatusOr<std::unique_ptr<SnapshotFile>> SnapshotFile::Open(const std::string& path) {
  std::unique_ptr<SnapshotFile> file(new SnapshotFile(path));
  if (!file->in_) return absl::NotFoundError(absl::StrCat("can't read ", path, ": ", std::strerror(errno)));
  std::string magic(kMagic.size(), '\0');
  file->in_.read(magic.data(), static_cast<std::streamsize>(magic.size()));
  if (magic != kMagic) return absl::FailedPreconditionError(absl::StrCat(path, " is no snapshot of Fila"));
  char kind = 0;
  const absl::StatusOr<std::string> header = file->ReadFrame(&kind);
  if (!header.ok()) return header.status();
  if (kind != 'H' || !file->header_.ParseFromString(*header)) return file->Damaged();
  if (file->header_.format() > kFormatVersion) {
    return OtherFormat(absl::StrCat(path, " has"), file->header_.format(), kFormatVersion);
  }
  return file;
}

absl::StatusOr<std::string> SnapshotFile::Next() {
  char kind = 0;
  absl::StatusOr<std::string> rows = ReadFrame(&kind);
  if (!rows.ok()) return rows.status();
  const bool fits = kind == 'E' ? rows->empty() : kind == 'R' && !rows->empty();
  if (!fits || !ChunkReader().Read(*rows, [](auto, auto) { return absl::OkStatus(); }).ok()) return Damaged();
  return rows;
}

absl::StatusOr<std::string> SnapshotFile::ReadFrame(char* kind) {
  char head[kFrameHeadBytes];
  if (!in_.read(head, sizeof(head))) return Damaged();
  const uint32_t size = GetU32(head + 1);
  if (size > kFrameBytesMax) return Damaged();
  std::string content(size, '\0');
  if (!in_.read(content.data(), static_cast<std::streamsize>(size))) return Damaged();
  *kind = head[0];
  if (CrcOf(*kind, content) != GetU32(head + 5)) return Damaged();
  return content;
}

absl::Status SnapshotFile::Damaged() const {
  return absl::FailedPreconditionError(absl::StrCat(path_, " is damaged or incomplete"));
}

}  // namespace fila::store
