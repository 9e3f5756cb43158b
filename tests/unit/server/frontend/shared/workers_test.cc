// The registry of a node's workers, the census of the cluster, and its pages.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "server/frontend/shared/workers/worker_census.h"
#include "server/frontend/shared/workers/worker_listing.h"
#include "tests/unit/server/frontend/grpc/api_fake_backend.h"

namespace fila::api {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Node 1 of two. Its state has the leases that the test names.
class CensusBackend final : public FakeBackend {
 public:
  bool ready() const override { return is_ready; }
  LeaderHint leader() const override { return {.address = "", .id = leader_id, .epoch = {}}; }
  v1::GetClusterStatusResponse ClusterStatus() const override {
    v1::GetClusterStatusResponse cluster;
    cluster.set_node_id(1);
    cluster.add_members()->set_node_id(1);
    cluster.add_members()->set_node_id(2);
    cluster.mutable_members(1)->set_reachable(peer_reachable);
    return cluster;
  }
  absl::StatusOr<HolderPage> ListHolders(const std::string&) override { return HolderPage{holders, ""}; }
  absl::StatusOr<LeasePage> ListLeases(const std::string&, const std::string&) override {
    return LeasePage{.leases = leases, .next = "", .cluster_time_us = 5'000'000};
  }

  bool is_ready = true;
  bool peer_reachable = true;
  NodeId leader_id{2};
  std::vector<LeaseHolder> holders;
  std::vector<HeldLease> leases;
};

class Workers : public ::testing::Test {
 protected:
  // A dequeue that has ended, with the tasks of these tokens.
  static void Poll(WorkerRegistry& node, const WorkerCall& call, const std::vector<uint64_t>& tokens = {}) {
    storage::v1::LeaseOutcome outcome;
    for (const uint64_t token : tokens) {
      storage::v1::LeasedTaskOutcome* task = outcome.add_tasks();
      task->set_token(token);
      task->set_deadline_us(absl::ToUnixMicros(absl::Now() + absl::Hours(1)));
    }
    Wait(node, call).Answer(outcome);
  }
  static WorkerRegistry::Visit Wait(WorkerRegistry& node, const WorkerCall& call) {
    WorkerRegistry::Visit visit = node.Open(call);
    visit.Ask();
    return visit;
  }

  // These pass enough time for a new count.
  std::optional<Attendance> Of(std::string_view queue) {
    now_ += kRosterAgeMax;
    std::optional<Attendance> counts = census_.AttendanceOf(queue);
    if (counts.has_value()) counts->silent_us = 0;
    return counts;
  }
  v1::ListWorkersResponse List(const WorkerQuery& query = {}) {
    now_ += kRosterAgeMax;
    v1::ListWorkersResponse response;
    const std::shared_ptr<const Roster> roster = census_.Look();
    EXPECT_TRUE(FillHeldTasks(&backend_, *roster, query, FillWorkers(*roster, query, &response), &response).ok());
    return response;
  }

  absl::Time now_ = absl::UnixEpoch();
  const WorkerClock clock_ = [this] { return now_; };
  CensusBackend backend_;
  WorkerRegistry own_{clock_};
  WorkerRegistry peer_{clock_};
  int questions_ = 0;
  bool peer_answers_ = true;
  WorkerCensus census_{&backend_, &own_,
                       [this](const std::vector<NodeId>&) {
                         ++questions_;
                         AskPeers::result_type answers;
                         if (peer_answers_)
                           answers[NodeId{2}] = std::make_shared<peer::v1::RollCallResponse>(peer_.Report());
                         return answers;
                       },
                       clock_};
};

constexpr WorkerCall kAna = {.queue = "q", .worker_id = "ana", .host = "north", .library = "lib/1", .address = "::1"};

TEST_F(Workers, OneOfOursIsGoneSoonAfterItsLastCallUnlessItHoldsTasks) {
  Poll(own_, kAna);
  Poll(own_, {.queue = "q", .worker_id = "busy", .library = "fila-go/1"}, {7});
  Poll(own_, {.queue = "q", .worker_id = "exited", .library = "fila-go/1"});
  backend_.holders = {{.queue = "q", .worker_id = "busy", .leased = 1}};
  EXPECT_EQ(List().workers_size(), 3);
  now_ += kWorkerGrace;
  EXPECT_EQ(List().workers().rbegin()->worker_id(), "busy");
  EXPECT_EQ(Of("q").value().workers, 2U);
}

TEST_F(Workers, OneThatCallsTwoNodesCountsOnce) {
  const WorkerRegistry::Visit there = Wait(peer_, kAna);
  now_ += absl::Seconds(1);
  Poll(own_, kAna);
  Poll(peer_, {.queue = "q", .worker_id = "bo"});
  EXPECT_EQ(Of("q"), (Attendance{.workers = 2, .waiting = 1}));
  EXPECT_EQ(Of("other"), Attendance{});
}

TEST_F(Workers, OneThatPollsCountsBetweenItsCallsAndThenGoes) {
  Poll(own_, kAna);
  now_ += kWorkerLinger - 2 * kRosterAgeMax;
  EXPECT_EQ(Of("q"), (Attendance{.workers = 1}));
  EXPECT_EQ(Of("q"), Attendance{});
  EXPECT_THAT(own_.Report().sightings(), IsEmpty());
}

TEST_F(Workers, OneThatBreaksOffGoesSoonerAlsoFromTheNodeThatItCalledBefore) {
  Poll(peer_, kAna);
  now_ += absl::Seconds(1);
  Wait(own_, kAna).BreakOff();
  EXPECT_EQ(Of("q"), (Attendance{.workers = 1}));
  now_ += kWorkerGrace;
  EXPECT_EQ(Of("q"), Attendance{});
}

TEST_F(Workers, ASilentOneStaysWithItsDescriptionWhileItHoldsATask) {
  Poll(own_, kAna, {7});
  backend_.holders = {{"q", "ana", 1}};
  backend_.leases = {{.queue = "q", .worker_id = "ana", .task_id = "t", .attempt = 2, .leased_us = 2'000'000}};
  now_ += absl::Minutes(30);
  const v1::WorkerSummary worker = List().workers().at(0);
  EXPECT_EQ(worker.host(), "north");
  EXPECT_EQ(worker.last_heard().seconds(), 1800);
  EXPECT_EQ(worker.tasks().at(0).held_for().seconds(), 3);
  EXPECT_EQ(Of("q"), (Attendance{.workers = 1}));
  backend_.holders.clear();
  EXPECT_EQ(Of("q"), Attendance{});
}

TEST_F(Workers, OneThatHasLeftWithATaskIsListedButDoesNotCount) {
  Poll(own_, kAna, {7});
  Wait(own_, kAna).BreakOff();
  backend_.holders = {{"q", "ana", 1}};
  now_ += kWorkerGrace;
  EXPECT_EQ(Of("q"), Attendance{});
  EXPECT_EQ(List().workers().at(0).leased(), 1);
}

TEST_F(Workers, AnAckShowsThatTheWorkerOfItsTokenIsAlive) {
  Poll(own_, kAna, {7, 8});
  Poll(own_, {.queue = "q", .worker_id = "bo"}, {10});
  now_ += absl::Minutes(1);
  own_.HearHolder("q", 9, absl::ZeroDuration());
  own_.HearHolder("other", 10, absl::ZeroDuration());
  own_.HearHolder("q", 7, absl::ZeroDuration());
  const v1::ListWorkersResponse page = List();
  ASSERT_EQ(page.workers_size(), 1);
  EXPECT_EQ(page.workers(0).worker_id(), "ana");
}

TEST_F(Workers, AQueueIsAsSilentAsTheWorkerThatWasHeardLast) {
  Poll(own_, kAna);
  now_ += absl::Seconds(4);
  Poll(own_, {.queue = "q", .worker_id = "bob"});
  now_ += absl::Seconds(3);
  EXPECT_EQ(census_.AttendanceOf("q"), (Attendance{.workers = 2, .silent_us = 3'000'000}));
}

TEST_F(Workers, OneThatIsBusyWithOneQueueStaysAWorkerOfItsOthers) {
  Poll(own_, {.queue = "other", .worker_id = "ana"});
  Poll(own_, kAna, {7});
  backend_.holders = {{"q", "ana", 1}};
  now_ += absl::Minutes(1);
  own_.Hear(kAna, absl::Minutes(5));
  EXPECT_EQ(Of("other"), (Attendance{.workers = 1}));
  EXPECT_THAT(List().workers().at(0).queues(), ElementsAre("other", "q"));
  Poll(own_, kAna);  // it has room again, and no longer asks the other queue
  EXPECT_EQ(Of("other"), Attendance{});
}

TEST_F(Workers, ThoseWithoutAnIdDifferByAddressAndShareTheirLeases) {
  Poll(own_, {.queue = "q", .user_agent = "curl/8", .address = "10.0.0.1"}, {7});
  backend_.holders = {{"q", "", 1}};
  v1::ListWorkersResponse page = List();
  ASSERT_EQ(page.workers_size(), 1);
  EXPECT_EQ(page.workers(0).library(), "curl/8");
  EXPECT_EQ(page.workers(0).leased(), 1);
  Poll(own_, {.queue = "q", .user_agent = "\xff", .address = "10.0.0.2"});
  page = List();
  ASSERT_EQ(page.workers_size(), 3);
  EXPECT_EQ(page.workers(0).address(), "");
  EXPECT_EQ(page.workers(0).leased(), 1);
  EXPECT_EQ(page.workers(2).library(), "");
  EXPECT_EQ(Of("q"), (Attendance{.workers = 2}));
}

TEST_F(Workers, NewIdsForEachCallFillNeitherTheRegistryNorOtherQueues) {
  Poll(own_, kAna);
  const WorkerRegistry::Visit waiting = Wait(own_, {.queue = "flood", .worker_id = "patient"});
  for (uint64_t i = 1; i <= kSightingsMax + 10; ++i) {
    now_ += absl::Microseconds(1);
    Poll(own_, {.queue = "flood", .worker_id = absl::StrCat(i)}, {i});
  }
  own_.HearHolder("flood", 1, absl::ZeroDuration());  // of a worker that was forgotten
  EXPECT_EQ(Of("q"), (Attendance{.workers = 1}));
  const Attendance flood = census_.AttendanceOf("flood").value();
  EXPECT_LT(flood.workers, kSightingsMax);
  EXPECT_EQ(flood.waiting, 1);
}

TEST_F(Workers, LooksShareOneCountAndCallsCauseNone) {
  Poll(own_, kAna);
  EXPECT_EQ(questions_, 0);
  census_.Look();
  census_.Look();
  EXPECT_EQ(questions_, 1);
}

TEST_F(Workers, AFreshLookHasOneThatCalledSinceTheLastCount) {
  census_.Look();
  Poll(peer_, kAna);
  EXPECT_EQ(census_.LookAfresh()->AttendanceOf("q").value().workers, 1);
  EXPECT_EQ(census_.AttendanceOf("q").value().workers, 1);
  EXPECT_EQ(questions_, 2);
}

TEST_F(Workers, TheCountIsUnknownWhileARunningNodeDoesNotAnswerOrThisOneIsBehind) {
  peer_answers_ = false;
  EXPECT_EQ(Of("q"), std::nullopt);
  EXPECT_THAT(List().missing_nodes(), ElementsAre(2));
  peer_answers_ = true;
  backend_.is_ready = false;
  EXPECT_EQ(Of("q"), std::nullopt);
}

TEST_F(Workers, ANodeThatIsDownIsNotAskedAndItsWorkersGetTimeToMove) {
  census_.OnLeadershipChanged();
  backend_.peer_reachable = false;
  backend_.leader_id = NodeId{1};
  census_.OnLeadershipChanged();
  EXPECT_EQ(Of("q"), std::nullopt);
  now_ += kWorkersMoveLimit;
  EXPECT_EQ(Of("q"), Attendance{});
  EXPECT_EQ(questions_, 0);
}

TEST_F(Workers, PagesOfTheLargestWorkersFitIntoAnAnswer) {
  const std::string queue(80, 'q');
  for (int i = 1000; i < 2000; ++i) {
    const std::string id = absl::StrCat(std::string(124, 'w'), i);
    backend_.holders.push_back({queue, id, 11});
    for (char task = 'a'; task <= 'k'; ++task) {
      HeldLease& lease =
          backend_.leases.emplace_back(HeldLease{queue, id, std::string(128, task), UINT32_MAX, INT32_MIN});
      lease.progress.emplace().set_note(std::string(256, 'n'));
      lease.progress->set_done(UINT64_MAX);
      lease.progress->set_total(UINT64_MAX);
    }
  }
  v1::ListWorkersRequest request;
  request.set_page_size(1000);
  int listed = 0;
  do {
    WorkerQuery query;
    ASSERT_EQ(PlanListWorkers(request, {}, &query), std::nullopt);
    const v1::ListWorkersResponse page = List(query);
    EXPECT_LE(page.ByteSizeLong(), kAnswerBytesMax);
    EXPECT_EQ(page.total_workers(), 1000);
    EXPECT_EQ(page.workers().at(0).tasks_size(), kHeldTasksShownMax);
    listed += page.workers_size();
    request.set_page_token(page.next_page_token());
  } while (!request.page_token().empty());
  EXPECT_EQ(listed, 1000);
}

}  // namespace
}  // namespace fila::api
