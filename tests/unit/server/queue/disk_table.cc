#include "tests/unit/server/queue/disk_table.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <stdexcept>
#include <string>

#include "rocksdb/db.h"
#include "server/store/rocks/rocks_options.h"
#include "server/store/rocks/rocks_version.h"
#include "server/store/tables/layered_table.h"
#include "server/store/tables/snapshot_table.h"
#include "server/store/tables/spill.h"

namespace fila::queue::testing {

struct DiskTable::State {
  void Open() {
    rocksdb::Options options = store::MakeRocksOptions();
    options.allow_fallocate = false;  // it would reserve megabytes at each start
    const rocksdb::Status status = store::OpenRocks(store::RocksAccess::kWrite, options, directory, &db);
    if (!status.ok()) throw std::runtime_error(status.ToString());
    table = std::make_unique<store::LayeredTable>(db.get());
  }
  void Close() {
    table.reset();
    db.reset();
  }

  std::string directory;
  std::unique_ptr<rocksdb::DB> db;
  std::unique_ptr<store::LayeredTable> table;
  int moves = 0;
  int calls_to_skip = 0;  // of MoveRows
};

DiskTable::DiskTable() : state_(std::make_unique<State>()) {
  // The tests sync thousands of times, so they prefer a file system in memory.
  state_->directory = (access("/dev/shm", W_OK) == 0 ? "/dev/shm/" : ::testing::TempDir()) + "fila_table_XXXXXX";
  if (mkdtemp(state_->directory.data()) == nullptr) throw std::runtime_error("can't create " + state_->directory);
  state_->Open();
}

DiskTable::~DiskTable() {
  if (state_->table != nullptr) state_->Close();
  std::error_code ignored;
  std::filesystem::remove_all(state_->directory, ignored);
}

Table& DiskTable::table() { return *state_->table; }

void DiskTable::KeepDeletedRows() { EXPECT_TRUE(state_->db->SetOptions({{"disable_auto_compactions", "true"}}).ok()); }

uint64_t DiskTable::passed() const { return state_->table->passed(); }

uint64_t DiskTable::misses() const { return state_->table->misses(); }

bool DiskTable::TryView(const std::function<void()>& view) const { return state_->table->TryView(view); }

void DiskTable::Freeze() {
  Spill();
  if (!state_->table->active().empty()) state_->table->Freeze();
}

void DiskTable::Spill() {
  if (state_->table->frozen() == nullptr) return;
  EXPECT_EQ(store::Spill(*state_->table->frozen(), state_->directory, state_->db.get()), absl::OkStatus());
  state_->table->Thaw();
}

void DiskTable::Reopen() {
  Freeze();
  Spill();
  state_->Close();
  state_->Open();
}

void DiskTable::MoveRows() {
  constexpr int kMovesPerStep = 20;
  if (state_->calls_to_skip-- > 0) return;
  state_->calls_to_skip = (1 << (state_->moves / kMovesPerStep)) - 1;
  switch (state_->moves++ % 5) {
    case 0:
      return Reopen();
    case 2:
      return Freeze();
    case 4:
      return Spill();
    default:
      return;
  }
}

std::unique_ptr<Table> DiskTable::Snapshot() {
  Freeze();
  Spill();
  return std::make_unique<store::SnapshotTable>(state_->db.get());
}

}  // namespace fila::queue::testing
