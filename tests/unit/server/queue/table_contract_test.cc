// What every queue::Table does, and what the stand-ins refuse because a node's table can't do it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "common/base/view_guard.h"
#include "server/queue/rows/map_table.h"
#include "server/queue/rows/row_kinds.h"
#include "server/queue/rows/rows.h"
#include "server/store/tables/overlay_table.h"
#include "tests/simulation/world/store_model.h"
#include "tests/unit/server/queue/disk_table.h"
#include "tests/unit/server/queue/mirrored_table.h"

namespace fila::queue::testing::contract {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Pair;
using Rows = std::vector<std::pair<std::string, std::string>>;

// One implementation. A read-only one shows the rows that were written to the table below it.
struct Subject {
  std::function<Table&()> writer;
  std::function<Table&()> reader;
  std::function<void()> settle = [] {};  // moves rows between layers
};

template <typename T, typename... Arguments>
Subject Plain(Arguments... arguments) {
  const auto get = [table = std::make_shared<T>(arguments...)]() -> Table& { return *table; };
  return {.writer = get, .reader = get};
}

Subject Layered() {
  const auto disk = std::make_shared<DiskTable>();
  const auto get = [disk]() -> Table& { return disk->table(); };
  return {.writer = get, .reader = get, .settle = [disk] { disk->MoveRows(); }};
}

Subject SnapshotOfDisk() {
  struct Parts {
    DiskTable disk;
    std::unique_ptr<Table> snapshot;
  };
  const auto parts = std::make_shared<Parts>();
  return {.writer = [parts]() -> Table& { return parts->disk.table(); },
          .reader = [parts]() -> Table& { return *(parts->snapshot = parts->disk.Snapshot()); }};
}

Subject SnapshotOfMap() {
  const auto map = std::make_shared<MapTable>();
  return {.writer = [map]() -> Table& { return *map; },
          .reader = [map, snapshot = std::shared_ptr<Table>()]() mutable -> Table& {
            snapshot = std::make_shared<MapSnapshot>(*map);
            return *snapshot;
          }};
}

// As in `fila inspect`: the rows before the first settle are on disk, and later ones in the overlay.
Subject OverlayOnDisk() {
  struct Parts {
    DiskTable disk;
    std::unique_ptr<Table> base;
    std::unique_ptr<Table> overlay;
  };
  const auto parts = std::make_shared<Parts>();
  const auto get = [parts]() -> Table& { return parts->overlay != nullptr ? *parts->overlay : parts->disk.table(); };
  const auto settle = [parts] {
    if (parts->overlay != nullptr) return;
    parts->base = parts->disk.Snapshot();
    parts->overlay = std::make_unique<store::OverlayTable>(parts->base.get());
  };
  return {.writer = get, .reader = get, .settle = settle};
}

Subject Make(const std::string& name) {
  if (name == "Map") return Plain<MapTable>();
  if (name == "Simulated") return Plain<sim::LiveTable>();
  if (name == "Mirrored") return Plain<MirroredTable>();
  if (name == "Overlay") return Plain<store::OverlayTable>(nullptr);
  if (name == "OverlayOnDisk") return OverlayOnDisk();
  if (name == "Layered") return Layered();
  return name == "Snapshot" ? SnapshotOfDisk() : SnapshotOfMap();
}

Rows RowsOf(const Table& table, const std::string& from, const std::string& to, size_t rows_max = SIZE_MAX) {
  Rows rows;
  table.Scan(from, to, [&](std::string_view key, std::string_view value) {
    rows.emplace_back(key, value);
    return rows.size() < rows_max;
  });
  return rows;
}

std::string ValueOf(const Table& table, const std::string& key) {
  std::string value = "left over";
  return table.Get(key, &value) ? value : "missing";
}

// The invariant that `act` breaks; empty if none.
std::string Broken(const std::function<void()>& act) { return std::string(GuardView(act).message()); }

// Kinds are capital letters. In the tests, Q is scanned and overwritten, F is scanned and put once, and T is neither.
class TableContract : public ::testing::TestWithParam<std::string> {
 protected:
  Table& writer() { return subject_.writer(); }
  Table& reader() { return subject_.reader(); }
  void Settle() { subject_.settle(); }

 private:
  Subject subject_ = Make(GetParam());
};

TEST_P(TableContract, ReadsSeeTheLastWrite) {
  for (const std::string key : {"Qa", "Ta"}) {
    EXPECT_EQ(ValueOf(reader(), key), "missing");
    writer().Delete(key);
    for (const std::string& value : {std::string("one"), std::string(), std::string(1 << 20, '\0'), std::string("2")}) {
      writer().Put(key, value);
      EXPECT_TRUE(ValueOf(reader(), key) == value);
      Settle();
      EXPECT_TRUE(ValueOf(reader(), key) == value);
    }
    writer().Delete(key);
    EXPECT_EQ(ValueOf(reader(), key), "missing");
  }
}

TEST_P(TableContract, AScanIsInUnsignedOrderAndExcludesItsEnd) {
  const std::string zero("Qa\0", 3);
  for (const char* key : {"Q\xff", "Qa", "Pz", "R"}) writer().Put(key, "old");
  Settle();
  for (const std::string& key : {std::string("Q\x80"), zero, std::string("Q")}) writer().Put(key, "new");
  EXPECT_THAT(RowsOf(reader(), "Q", "R"), ElementsAre(Pair("Q", "new"), Pair("Qa", "old"), Pair(zero, "new"),
                                                      Pair("Q\x80", "new"), Pair("Q\xff", "old")));
  EXPECT_THAT(RowsOf(reader(), "Qa", "Q\x80"), ElementsAre(Pair("Qa", "old"), Pair(zero, "new")));
  EXPECT_THAT(RowsOf(reader(), "Qa", "R", 1), ElementsAre(Pair("Qa", "old")));
  EXPECT_THAT(RowsOf(reader(), "Qa", "Qa"), IsEmpty());
}

TEST_P(TableContract, AVisitorCanRead) {
  writer().Put("Qa", "Ta");
  writer().Put("Ta", "task");
  Settle();
  writer().Put("Qb", "Tb");
  const Table& table = reader();
  std::vector<std::string> seen;
  table.Scan("Q", "R", [&](std::string_view key, std::string_view value) {
    const std::string found = ValueOf(table, std::string(value));
    EXPECT_EQ(RowsOf(table, "Q", "R").size(), 2U);
    seen.push_back(std::string(key) + " " + found);
    return true;
  });
  EXPECT_THAT(seen, ElementsAre("Qa task", "Qb missing"));
}

TEST_P(TableContract, AVisitorThatThrowsLeavesTheTableUsable) {
  writer().Put("Qa", "1");
  Settle();
  EXPECT_THAT(Broken([&] { reader().Scan("Q", "R", [](auto, auto value) { return DecodeQueue(value).ready > 0; }); }),
              HasSubstr("ends early"));
  writer().Put("Qa", "2");
  EXPECT_EQ(ValueOf(reader(), "Qa"), "2");
}

TEST_P(TableContract, RandomWritesWithinTheRulesMatchASortedMap) {
  std::seed_seq seed{1};
  std::mt19937 random(seed);
  std::map<std::string, std::string> model;
  const auto key_of = [](char kind, uint64_t number) { return std::string{kind, static_cast<char>(number * 85)}; };
  for (int round = 0; round < 30 && !HasFailure(); ++round) {
    for (int i = 0; i < 200; ++i) {
      const char kind = static_cast<char>('A' + random() % 26);
      const std::string key = key_of(kind, random() % 4);
      if (random() % 3 == 0 || (IsPutOnce(kind) && model.contains(key))) {
        writer().Delete(key);
        model.erase(key);
      } else if (kind != static_cast<char>(RowKind::kMeta)) {  // the store decodes that row
        writer().Put(key, model[key] = std::string(random() % 20, static_cast<char>(i)));
      }
    }
    Settle();
    const Table& table = reader();
    for (char kind = 'A'; kind <= 'Z'; ++kind) {
      for (uint64_t number = 0; number < 4; ++number) {
        const auto row = model.find(key_of(kind, number));
        EXPECT_EQ(ValueOf(table, key_of(kind, number)), row == model.end() ? "missing" : row->second) << kind;
      }
      if (!IsScanned(kind)) continue;
      const std::string from(1, kind);
      const std::string to(1, static_cast<char>(kind + 1));
      EXPECT_EQ(RowsOf(table, from, to), Rows(model.lower_bound(from), model.lower_bound(to)));
    }
  }
}

// Tables that a state machine runs on in a node, or in place of one.
class TableScanRules : public TableContract {};

TEST_P(TableScanRules, OnlyScannedKindsCanBeScanned) {
  for (char kind = 'A'; kind <= 'Z'; ++kind) {
    const std::string broken = Broken([&] { RowsOf(reader(), {kind}, {kind, 'z'}); });
    EXPECT_EQ(broken.find("can't be scanned") == std::string::npos, IsScanned(kind)) << kind << " " << broken;
  }
}

TEST_P(TableScanRules, AScanRunsForwardWithinOneKind) {
  EXPECT_THAT(Broken([&] { RowsOf(reader(), "", "R"); }), HasSubstr("empty"));
  EXPECT_THAT(Broken([&] { RowsOf(reader(), "Qb", "Qa"); }), HasSubstr("ends before it starts"));
  EXPECT_THAT(Broken([&] { RowsOf(reader(), "Q", "Ra"); }), HasSubstr("more than one kind"));
}

// A node's table has no time to check these. It would be wrong, or read freed memory.
class TableStandIn : public TableContract {};

TEST_P(TableStandIn, RefusesToOverwriteARowThatIsPutOnce) {
  for (char kind = 'A'; kind <= 'Z'; ++kind) {
    if (kind == static_cast<char>(RowKind::kMeta)) continue;
    const std::string key = {kind, 'a'};
    writer().Put(key, "first");
    const std::string broken = Broken([&] { writer().Put(key, "second"); });
    EXPECT_EQ(broken.find("can't be overwritten") != std::string::npos, IsPutOnce(kind)) << kind;
    writer().Delete(key);
  }
}

TEST_P(TableStandIn, RefusesEmptyKeys) {
  EXPECT_THAT(Broken([&] { ValueOf(reader(), ""); }), HasSubstr("empty"));
  EXPECT_THAT(Broken([&] { writer().Put("", "x"); }), HasSubstr("empty"));
  EXPECT_THAT(Broken([&] { writer().Delete(""); }), HasSubstr("empty"));
}

TEST_P(TableStandIn, RefusesAVisitorThatWritesOrMovesTheEnd) {
  writer().Put("Qa", "1");
  std::string to = "Qz";
  const auto in_visitor = [&](const std::function<void()>& act) {
    return Broken([&] {
      reader().Scan("Q", to, [&](auto, auto) {
        act();
        return false;
      });
    });
  };
  EXPECT_THAT(in_visitor([&] { writer().Put("Ta", "1"); }), HasSubstr("a visitor writes"));
  EXPECT_THAT(in_visitor([&] { writer().Delete("Qa"); }), HasSubstr("a visitor writes"));
  EXPECT_THAT(in_visitor([&] { to.back() = 'y'; }), HasSubstr("changes the end"));
}

TEST_P(TableStandIn, AViewDoesNotOutliveItsVisit) {
  writer().Put("Qa", "1");
  writer().Put("Qb", "2");
  std::string_view kept;
  reader().Scan("Q", "R", [&](auto, std::string_view value) {
    EXPECT_NE(kept, "1");
    kept = value;
    return true;
  });
}

class TableSnapshot : public TableContract {};

TEST_P(TableSnapshot, ScansAllKindsIsReadOnlyAndStaysAsItWas) {
  writer().Put("Qa", "1");
  writer().Put("Ta", "2");
  Table& snapshot = reader();
  writer().Delete("Ta");
  EXPECT_THAT(RowsOf(snapshot, "", "\xff"), ElementsAre(Pair("Qa", "1"), Pair("Ta", "2")));
  EXPECT_THAT(Broken([&] { snapshot.Put("Qa", "3"); }), HasSubstr("read only"));
  EXPECT_THAT(Broken([&] { snapshot.Delete("Qa"); }), HasSubstr("read only"));
}

std::string NameOf(const ::testing::TestParamInfo<std::string>& info) { return info.param; }

INSTANTIATE_TEST_SUITE_P(, TableContract,
                         ::testing::Values("Map", "Simulated", "Mirrored", "Overlay", "OverlayOnDisk", "Layered",
                                           "Snapshot", "MapSnapshot"),
                         NameOf);
INSTANTIATE_TEST_SUITE_P(, TableScanRules, ::testing::Values("Map", "Simulated", "Mirrored", "Layered"), NameOf);
INSTANTIATE_TEST_SUITE_P(, TableStandIn, ::testing::Values("Map", "Simulated", "Mirrored"), NameOf);
INSTANTIATE_TEST_SUITE_P(, TableSnapshot, ::testing::Values("Snapshot", "MapSnapshot"), NameOf);

// The reason for IsPutOnce's rule. If this fails, the rule may be needless.
TEST(LayeredTable, OverwritingARowThatIsPutOnceUndoesItsDeletion) {
  DiskTable disk;
  disk.table().Put("Fa", "first");
  disk.Reopen();
  disk.table().Put("Fa", "second");
  disk.table().Delete("Fa");
  EXPECT_EQ(ValueOf(disk.table(), "Fa"), "first");
}

}  // namespace
}  // namespace fila::queue::testing::contract
