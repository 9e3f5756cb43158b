#include "tests/unit/server/replica/calls/stages.h"

namespace fila::replica::stages {
namespace {

class HeavyCallsTest : public Stages {
 protected:
  // Whether the call must wait, as the first of a new entry.
  bool Holds(const Call& call) {
    EntryWeight entry;
    return heavy_.Hold(call, &entry);
  }

  HeavyCalls heavy_{&context_, &planner_.supply()};
  AdmittedCalls admitted_{99};
};

TEST_F(HeavyCallsTest, SmallCallsPassALargeOneExceptForThoseOfItsQueue) {
  heavy_.OnProposed(1, {.heavy_bytes = 2 * kBatchBytes});
  EXPECT_TRUE(Holds(AddEnqueue("q", kBatchBytes)));
  EXPECT_TRUE(Holds(AddEnqueue("q")));
  EXPECT_FALSE(Holds(AddEnqueue("other")));
  heavy_.Readmit(&admitted_);
  EXPECT_THAT(admitted_, ElementsAre(99));
  heavy_.OnAppliedOrDropped(1);
  heavy_.Readmit(&admitted_);
  EXPECT_THAT(admitted_, ElementsAre(1, 2, 99));
}

TEST_F(HeavyCallsTest, OnlyAFewUnappliedEntriesHaveLeases) {
  for (LogIndex index = 1; index <= 3; ++index) heavy_.OnProposed(index, {.leases = true});
  EXPECT_FALSE(Holds(AddDequeue()));
  heavy_.OnProposed(4, {.leases = true});
  EXPECT_TRUE(Holds(AddDequeue()));
}

TEST_F(HeavyCallsTest, AResetForgetsTheHeldCalls) {
  heavy_.OnStoreLag({.behind = true});
  EXPECT_TRUE(Holds(AddEnqueue("q", kBatchBytes)));
  heavy_.Reset();
  EXPECT_FALSE(Holds(AddEnqueue("q")));
  heavy_.Readmit(&admitted_);
  EXPECT_THAT(admitted_, ElementsAre(99));
}

}  // namespace
}  // namespace fila::replica::stages
