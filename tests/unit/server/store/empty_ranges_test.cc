// The ranges in which a LayeredTable knows that the disk has no row: they save lookups, and hide nothing.
#include <gtest/gtest.h>

#include <map>
#include <random>
#include <string>

#include "tests/unit/server/queue/disk_table.h"

namespace fila::store::empty_ranges {
namespace {

using queue::testing::DiskTable;

std::string KeyOf(const std::string& start, uint64_t number) { return start + std::to_string(1'000'000 + number); }

// How often RocksDB is asked for the keys from `first` to before `end`, which must all be missing.
uint64_t AskedFor(DiskTable* disk, const std::string& start, uint64_t first, uint64_t end) {
  const uint64_t before = disk->misses();
  std::string value;
  for (uint64_t number = first; number < end; ++number) EXPECT_FALSE(disk->table().Get(KeyOf(start, number), &value));
  return disk->misses() - before;
}

TEST(EmptyRanges, RisingIdsRarelyReachRocksDbAlsoBesideOtherIds) {
  DiskTable disk;
  disk.table().Put("Tz", "an id that a user chose");
  for (uint64_t first = 0; first < 3000; first += 1000) {
    const uint64_t asked = AskedFor(&disk, "T", first, first + 1000);
    EXPECT_GT(asked, 0U) << "the disk has changed";
    EXPECT_LT(asked, 100U);
    for (uint64_t number = first; number < first + 1000; ++number) disk.table().Put(KeyOf("T", number), "");
    disk.Freeze();
    disk.Spill();
  }
}

TEST(EmptyRanges, RowsThatComeAndGoInOneLeaveNoDeletionsThatWouldStopTheNextSearch) {
  DiskTable disk;
  disk.KeepDeletedRows();
  for (int round = 0; round < 2; ++round) {
    EXPECT_LT(AskedFor(&disk, "m", 0, 1000), 100U) << round;
    for (uint64_t number = 0; number < 1000; ++number) {
      disk.table().Put(KeyOf("m", number), "");
      disk.table().Delete(KeyOf("m", number));
    }
    disk.table().Put("Ta", "");
    disk.Freeze();
    disk.Spill();
  }
}

// The keys in use move on, and their number changes. So rows are written into ranges, and at both of their ends.
TEST(EmptyRanges, HideNoRowAndBringNoDeletedOneBack) {
  std::seed_seq seed{1};
  std::mt19937 random(seed);
  DiskTable disk;
  std::map<std::string, std::string> model;
  for (uint64_t round = 0; round < 150 && !HasFailure(); ++round) {
    const uint64_t keys = 1 + random() % 900;
    const auto any_key = [&] { return KeyOf(random() % 2 == 0 ? "T" : "Q", round * 20 + random() % keys); };
    for (uint64_t write = 0, writes = random() % 1500; write < writes; ++write) {
      const std::string key = any_key();
      if (random() % 4 == 0) {
        disk.table().Put(key, model[key] = std::to_string(round));
      } else {
        disk.table().Delete(key);
        model.erase(key);
      }
    }
    if (random() % 2 == 0) disk.Freeze();
    if (random() % 3 == 0) disk.Spill();
    for (int read = 0; read < 600; ++read) {
      const std::string key = any_key();
      std::string value;
      if (!disk.table().Get(key, &value)) value = "missing";
      ASSERT_EQ(value, model.contains(key) ? model[key] : "missing") << key << " in round " << round;
    }
  }
}

}  // namespace
}  // namespace fila::store::empty_ranges
