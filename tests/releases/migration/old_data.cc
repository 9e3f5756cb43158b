#include "tests/releases/migration/old_data.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <memory>
#include <sstream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/common/consensus/crc32c.h"
#include "server/node/storage/storage.h"
#include "server/queue/rows/row_bytes.h"
#include "server/store/raw_store.h"
#include "server/store/snapshot_file.h"
#include "tests/integration/process.h"

namespace fila::testing {
namespace {

namespace fs = std::filesystem;

class OneChunk final : public store::StateReader {
 public:
  explicit OneChunk(std::string chunk) : chunk_(std::move(chunk)) {}

  const queue::AppliedState& applied() const override { return applied_; }
  const Configuration& configuration() const override { return configuration_; }
  uint64_t task_count() const override { return 0; }
  absl::StatusOr<std::string> Next() override { return std::exchange(chunk_, {}); }
  const store::StateTotals& totals() const override { return totals_; }

 private:
  std::string chunk_;
  queue::AppliedState applied_;
  Configuration configuration_;
  store::StateTotals totals_;
};

// `archive` is a path in tests/.
RunResult Untar(const std::string& archive, const TempFolder& to) {
  return RunProgram({"/bin/tar", "-C", to / "", "-xf", FILA_TESTS_DIR "/" + archive}, absl::Minutes(2));
}

}  // namespace

TempFolder::TempFolder() : path_(MakeTempDirectory()) {}

TempFolder::~TempFolder() {
  std::error_code error;
  fs::remove_all(path_, error);
}

std::string OldData(const std::string& name) {
  static const TempFolder kUnpacked;
  static const RunResult kTar = Untar("releases/migration/format1.tar.xz", kUnpacked);
  EXPECT_EQ(kTar.exit_code, 0) << kTar.error;
  return kUnpacked / name;
}

void CopyOldData(const std::string& name, const std::string& to) {
  fs::remove_all(to);
  fs::create_directories(to);
  fs::copy(OldData(name), to, fs::copy_options::recursive);
}

void UnpackRelease(const std::string& release, const TempFolder& to) {
  const RunResult tar = Untar(absl::StrCat("releases/data/", release, "/nodes.tar.xz"), to);
  ASSERT_EQ(tar.exit_code, 0) << tar.error;
}

Rows RowsOf(const std::string& store) {
  const auto reader = store::RawReader::Open(store);
  EXPECT_TRUE(reader.ok()) << reader.status();
  Rows rows;
  if (!reader.ok()) return rows;
  (*reader)->rows().Scan("", "\xff", [&](auto key, auto row) { return rows.emplace(key, row).second; });
  return rows;
}

void SetStoreFormat(const std::string& store, char format) {
  Rows rows = RowsOf(store);
  rows[std::string(store::kFormatKey)] = std::string(1, format);
  fs::remove_all(store);
  const auto writer = store::RawWriter::Create(store);
  ASSERT_TRUE(writer.ok()) << writer.status();
  for (const auto& [key, row] : rows) ASSERT_TRUE((*writer)->Put(key, row).ok());
  ASSERT_TRUE((*writer)->Finish().ok());
}

std::string ChunkOf(const Rows& rows) {
  std::string chunk;
  queue::RowWriter writer(&chunk);
  for (const auto& [key, row] : rows) {
    writer.String(key);
    writer.String(row);
  }
  return chunk;
}

void WriteBackup(const std::string& store, uint64_t format, const std::string& path) {
  storage::v1::SnapshotHeader header;
  header.set_format(format);
  header.set_snapshot_id("old");
  store::SnapshotWriter writer(std::make_unique<OneChunk>(ChunkOf(RowsOf(store))), header);
  std::string file;
  for (std::string bytes = *writer.Next(); !bytes.empty(); bytes = *writer.Next()) file += bytes;
  WriteFile(path, file);
}

absl::Status OpenAsNode(const std::string& data_dir, uint32_t id) {
  return node::OpenStorage({.data_dir = data_dir, .id = NodeId{id}, .members = {NodeId{1}, NodeId{2}, NodeId{3}}})
      .status();
}

Rows Fingerprint(const std::string& directory) {
  Rows files;
  for (const auto& item : fs::recursive_directory_iterator(directory)) {
    const std::string bytes = item.is_directory() ? "" : ReadFile(item.path());
    files[item.path().lexically_relative(directory)] = absl::StrCat(bytes.size(), " ", Crc32c(bytes));
  }
  return files;
}

}  // namespace fila::testing
