// The views of who holds leases.
#include <gmock/gmock.h>

#include <set>

#include "server/queue/views/lease_views.h"
#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

class LeaseViews : public MachineFixture {
 protected:
  HolderPage Holders(const std::string& from = "") { return ReadHolders(table_, machine_->lease_index(), from); }
};

TEST_F(LeaseViews, ShowOnlyLiveLeasesOfTheQueue) {
  Run({Enqueue({"a", "b", "c"}), Enqueue({"x"}, "other")});
  Command lease = LeaseUpTo(1, "", "bo");
  lease.mutable_lease()->set_queue("other");
  Run({lease});
  const LeaseOutcome taken = Take(2, "", "ana");
  Run({Ack("a", taken.tasks(0).token())});
  const LeasePage page = ReadLeases(table_, "q", "");
  ASSERT_EQ(page.leases.size(), 1);
  EXPECT_EQ(page.leases[0].task_id, "b");
  EXPECT_EQ(page.leases[0].worker_id, "ana");
  EXPECT_EQ(page.leases[0].leased_us, now_us_);
  EXPECT_EQ(ReadLeases(table_, "", "").leases.size(), 2);
  Command purge;
  purge.mutable_purge_queue()->set_queue("q");
  purge.mutable_purge_queue()->set_number(Counts().number);
  Run({purge});
  EXPECT_THAT(ReadLeases(table_, "q", "").leases, ::testing::IsEmpty());
  ASSERT_EQ(Holders().holders.size(), 1);
  EXPECT_EQ(Holders().holders[0].queue, "other");
}

TEST_F(LeaseViews, ComeInPagesThatLeaveNothingOut) {
  constexpr size_t kWorkers = kLeasePageRowsMax + 1;
  for (size_t i = 0; i < kWorkers; ++i) Run({Enqueue({std::to_string(i)}), LeaseUpTo(1, "", std::to_string(i))});
  Restart();
  const HolderPage holders = Holders();
  const LeasePage leases = ReadLeases(table_, "", "");
  EXPECT_EQ(holders.holders.size(), kLeasePageRowsMax);
  EXPECT_EQ(leases.leases.size(), kLeasePageRowsMax);
  std::set<std::string> holding;
  std::set<std::string> leased;
  for (const HolderPage& page : {holders, Holders(holders.next)}) {
    for (const LeaseHolder& holder : page.holders) holding.insert(holder.worker_id);
  }
  for (const LeasePage& page : {leases, ReadLeases(table_, "", leases.next)}) {
    for (const HeldLease& lease : page.leases) leased.insert(lease.worker_id);
  }
  EXPECT_EQ(holding.size(), kWorkers);
  EXPECT_EQ(leased, holding);
}

}  // namespace
}  // namespace fila::queue::testing
