// A node's table jumps over deleted rows, and that never changes what a scan finds.
#include <gtest/gtest.h>

#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "server/queue/rows/rows.h"
#include "tests/unit/server/queue/disk_table.h"

namespace fila::queue {
namespace {

class GapsTest : public ::testing::Test {
 protected:
  using Found = std::vector<std::pair<std::string, std::string>>;

  static std::string Key(uint64_t number) {
    std::string key;
    SequenceKey(RowKind::kReturned, 1, number, &key);
    return key;
  }
  void Put(uint64_t number) {
    if (rows_.contains(Key(number))) Delete(number);  // such rows are never overwritten
    disk_.table().Put(Key(number), rows_[Key(number)] = std::to_string(++writes_));
  }
  void Delete(uint64_t number) {
    disk_.table().Delete(Key(number));
    rows_.erase(Key(number));
  }
  void WriteToDisk() {
    disk_.Freeze();
    disk_.Spill();
  }
  // Adds the rows below `end`, and deletes all but the last.
  void Drain(uint64_t end) {
    disk_.KeepDeletedRows();
    for (uint64_t number = 0; number < end; ++number) Put(number);
    for (uint64_t number = 0; number + 1 < end; ++number) {
      if (number % 10'000 == 0) WriteToDisk();
      Delete(number);
    }
  }
  // Returns how many deleted rows the scan has passed.
  uint64_t ExpectScan(uint64_t from, uint64_t to, size_t rows_max = SIZE_MAX) {
    const uint64_t before = disk_.passed();
    Found found;
    disk_.table().Scan(Key(from), Key(to), [&](std::string_view key, std::string_view value) {
      found.emplace_back(key, value);
      return found.size() < rows_max;
    });
    Found expected(rows_.lower_bound(Key(from)), rows_.lower_bound(Key(to)));
    if (expected.size() > rows_max) expected.resize(rows_max);
    EXPECT_EQ(found, expected) << "from " << from << " to " << to;
    return disk_.passed() - before;
  }

  testing::DiskTable disk_;
  std::map<std::string, std::string> rows_;
  uint64_t writes_ = 0;
};

TEST_F(GapsTest, TheFirstScanAlreadyJumps) {
  Drain(50'000);
  EXPECT_LT(ExpectScan(0, 60'000), 1000U);
}

TEST_F(GapsTest, RowsThatComeBackLeaveTheRestOfTheGap) {
  Drain(50'000);
  for (uint64_t number = 0; number < 50'000; number += 2000) Put(number);
  EXPECT_LT(ExpectScan(0, 60'000), 1000U);
  WriteToDisk();
  EXPECT_LT(ExpectScan(0, 60'000), 1000U);
}

TEST_F(GapsTest, AfterARestartOnlyTheFirstScanPassesThem) {
  Drain(50'000);
  disk_.Reopen();
  EXPECT_GT(ExpectScan(0, 60'000), 10'000U);
  EXPECT_EQ(ExpectScan(0, 60'000), 0U);
}

TEST_F(GapsTest, AfterARestartDeletionsDontSearchThemAll) {
  Drain(50'000);
  for (uint64_t number = 50'000; number < 52'000; ++number) Put(number);
  disk_.Reopen();
  for (uint64_t number = 49'999; number < 52'000; ++number) Delete(number);
  EXPECT_LT(disk_.passed(), 15'000U);
  ExpectScan(0, 60'000);
}

// No sample finds a long gap until nearly all rows are gone.
TEST_F(GapsTest, AViewGivesWayWhileItPassesRowsThatWereDeletedInNoOrder) {
  constexpr uint64_t kRows = 100'003;  // a prime, so each stride reaches them all
  disk_.KeepDeletedRows();
  for (uint64_t number = 0; number <= kRows; ++number) Put(number);
  WriteToDisk();
  for (uint64_t i = 0; i < kRows; ++i) Delete(i * 7919 % kRows);
  WriteToDisk();
  int tries = 0;
  for (bool done = false; !done; ++tries) {
    const uint64_t before = disk_.passed();
    done = disk_.TryView([&] { ExpectScan(0, 2 * kRows); });
    EXPECT_LT(disk_.passed() - before, 25'000U);
  }
  EXPECT_GT(tries, 2);
}

TEST_F(GapsTest, RandomRunsOfWritesMatchASortedMap) {
  std::seed_seq seed{1};
  std::mt19937 random(seed);
  constexpr uint64_t kNumbers = 3000;
  for (int round = 0; round < 600 && !HasFailure(); ++round) {
    const uint64_t from = random() % kNumbers;
    const uint64_t to = from + random() % (kNumbers / 3);
    const bool put = random() % 3 == 0;
    const uint64_t stride = random() % 2 == 0 ? 1 : 1 + random() % 200;
    for (uint64_t number = from; number < to; number += stride) put ? Put(number) : Delete(number);
    if (random() % 6 == 0) disk_.Freeze();
    if (random() % 6 == 0) disk_.Spill();
    ExpectScan(from, to, 1 + random() % 50);
    if (random() % 4 == 0) ExpectScan(0, 2 * kNumbers);
    if (random() % 4 == 0) disk_.TryView([&] { ExpectScan(0, 2 * kNumbers); });
  }
}

}  // namespace
}  // namespace fila::queue
