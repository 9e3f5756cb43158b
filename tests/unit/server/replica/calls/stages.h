// The stages of a call without a replica: the rest of the protocol is a fake that records what they ask of it.
#ifndef FILA_TESTS_UNIT_SERVER_REPLICA_CALLS_STAGES_H_
#define FILA_TESTS_UNIT_SERVER_REPLICA_CALLS_STAGES_H_

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "server/replica/calls/intake.h"
#include "server/replica/calls/router.h"

namespace fila::replica::stages {

using testing::ElementsAre;
using testing::IsEmpty;

inline constexpr NodeId kSelf{1}, kLeader{2}, kThird{3};
inline constexpr uint64_t kBatchBytes = 4000;

struct FakeProtocol : Protocol {
  Standing standing() const override { return position; }
  Room RoomForTasks() const override { return room; }
  const HeartbeatMonitor& monitor() const override { return peers; }
  bool Reachable(NodeId) const override { return true; }
  bool Counts(NodeId) const override { return true; }
  bool SelfIsMember() const override { return true; }
  bool QuorumConnected() const override { return false; }
  bool QuorumSeemsDown() const override { return quorum_down; }
  size_t SectionQuorum() const override { return 2; }
  uint32_t ReplicasSynced(LogIndex) const override { return 2; }
  absl::Time AtClusterTime(int64_t cluster_us) const override { return absl::FromUnixMicros(cluster_us); }
  bool Keeps(const LogPosition&) const override { return keeps_entries; }
  void Send(NodeId, peer::v1::Envelope envelope) override { sent.push_back(std::move(envelope)); }
  bool WindowOpen() const override { return true; }
  std::string StartBatch() const override { return ""; }
  LogPosition ProposeBatch(std::string batch) override {
    EXPECT_TRUE(log.emplace_back().ParseFromString(batch));
    return {.index = log.size()};
  }
  void AskWhetherLeading() override { quorum_answered = false; }
  bool StillLeads() const override { return quorum_answered; }
  std::variant<NotYet, CallOutcome, LogPosition> ReplaceMember(const std::string&) override { return NotYet(); }
  std::variant<NotYet, CallOutcome, LogPosition> ChangeMember(const std::string&) override {
    return LogPosition{.index = 7};
  }
  HandoverStart TransferLeadership(NodeId, CallNumber) override { return handover; }

  Standing position;
  HeartbeatMonitor peers{{.interval = absl::Seconds(1), .timeout = absl::Hours(1)}, {kLeader, kThird}};
  Room room = Room::kHere;
  HandoverStart handover = HandoverStart::kBegun;
  bool quorum_down = false;
  bool keeps_entries = true;
  bool quorum_answered = false;
  std::vector<peer::v1::Envelope> sent;
  std::vector<storage::v1::Batch> log;
};

inline std::string EnqueueOf(const std::string& queue, size_t payload_bytes = 1) {
  storage::v1::Command command;
  command.mutable_enqueue()->set_queue(queue);
  command.mutable_enqueue()->add_tasks()->set_payload(std::string(payload_bytes, 'x'));
  return command.SerializeAsString();
}

// One task of queue "q", with a lease of 10 s that began at time 0.
inline storage::v1::CommandResult LeaseWithToken(uint64_t token) {
  storage::v1::CommandResult result;
  result.mutable_lease()->set_queue("q");
  storage::v1::LeasedTaskOutcome& task = *result.mutable_lease()->add_tasks();
  task.set_token(token);
  task.set_lease_duration_us(10'000'000);
  task.set_deadline_us(10'000'000);
  return result;
}

// Node 1 of three, at time 0, without a leader. A test calls one stage; those below it only receive what it passes on.
class Stages : public testing::Test {
 protected:
  explicit Stages(MutexMode mode = MutexMode::kCached)
      : step_{.options = {.id = kSelf,
                          .members = {kSelf, kLeader, kThird},
                          .gather_interval = absl::ZeroDuration(),
                          .mutex_mode = mode,
                          .seed = 5,
                          .limits = {.batch_bytes = kBatchBytes,
                                     .enqueue_work = {.least = 1, .first = 3 * kCallWork, .most = 1e9, .step = 1}}}} {
    protocol_.peers.Start(now());
  }

  absl::Time now() const { return step_.now.monotonic; }
  void Pass(absl::Duration time) { step_.now.monotonic += time; }

  void Lead() {
    protocol_.position = {.leader = KnownLeader{{1, kSelf}, true}, .leads = true, .admits = true};
    planner_.OnServing({1, kSelf});
  }
  void Follow() { protocol_.position = {.leader = KnownLeader{{2, kLeader}, true}}; }

  // These add a call in state kWaiting. Its id is its number.
  Call& Add(Call call) {
    call.id = ++last_id_;
    call.arrived_at = now();
    call.deadline = now() + absl::Minutes(1);
    return calls_.Add(std::move(call));
  }
  Call Enqueue(const std::string& queue, size_t payload_bytes = 1) const {
    Call call{.command_class = CommandClass::kNewWork, .command = EnqueueOf(queue, payload_bytes)};
    call.summary = Summarize(call.command);
    load_.Classify(call);
    return call;
  }
  Call& AddEnqueue(const std::string& queue = "q", size_t bytes = 1) { return Add(Enqueue(queue, bytes)); }
  Call& AddDequeue(absl::Duration wait = absl::Seconds(20), NodeId origin = kNoNode) {
    DequeueCall dequeue;
    dequeue.lease.set_queue("q");
    dequeue.lease.set_max_tasks(1);
    dequeue.lease.set_lease_duration_us(30'000'000);
    return Add({.origin = origin, .request = dequeue, .wait_until = now() + wait});
  }
  Call& AddRead(NodeId origin = kNoNode) { return Add({.origin = origin, .request = ReadCall()}); }
  Call& Parked(Call& call) {
    calls_.Move(call, CallState::kParked);
    return call;
  }
  Call& Proposed(Call& call) {
    calls_.Move(call, CallState::kAdmitted);
    calls_.Move(call, CallState::kProposed);
    return call;
  }

  // The hints say that queue "q" has so many ready tasks.
  void HintReady(uint64_t tasks) {
    planner_.OnApplied({.hints = {.ready = {{.queue = "q", .ready = tasks, .backlog = tasks, .exists = true}}}});
  }

  // Empty if the call has ended.
  std::optional<CallState> StateOf(CallNumber number) {
    const Call* call = calls_.Find(number);
    return call == nullptr ? std::nullopt : std::optional(call->state);
  }
  // How the calls ended that this node's clients got an answer for.
  std::vector<CallEnd> Answers() const {
    std::vector<CallEnd> ends;
    for (const Reply& reply : step_.effects.reply) ends.push_back(reply.outcome.end);
    return ends;
  }
  std::vector<uint64_t> ReleasedTokens() {
    std::vector<uint64_t> tokens;
    calls_.ForEach([&tokens](Call& call) {
      storage::v1::Command command;
      if (call.write() == nullptr || !call.write()->own || !command.ParseFromString(call.command)) return;
      for (const storage::v1::Lease& lease : command.release().leases()) tokens.push_back(lease.token());
    });
    return tokens;
  }

  StepContext step_;
  FakeProtocol protocol_;
  CallContext context_{.step = step_, .protocol = protocol_};
  CallTable& calls_ = context_.calls;
  LoadLimit load_{&context_};
  LeasePlanner planner_{&context_};
  Responder responder_{&context_, &load_, &planner_};
  ReadRounds reads_{&context_, &responder_};
  Forwarder forwarder_{&context_, &responder_, &reads_};
  Batcher batcher_{&context_, &planner_};
  DequeueBroker broker_{&context_, &planner_, &batcher_, &reads_, &responder_};
  WriteSection section_{&context_, &forwarder_, &batcher_};
  LeaderWait leader_wait_{&context_, &responder_};

 private:
  uint64_t last_id_ = 0;
};

}  // namespace fila::replica::stages

#endif  // FILA_TESTS_UNIT_SERVER_REPLICA_CALLS_STAGES_H_
