#include "server/node/storage/verifier.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/text/quoted.h"
#include "server/common/logged_view.h"
#include "server/node/base/clock.h"
#include "server/replica/damaged_state.h"
#include "server/store/digest.h"

namespace fila::node {
namespace {

using storage::v1::StateDigest;
using storage::v1::VerifyCommand;

constexpr absl::Duration kCollectInterval = absl::Milliseconds(20);
constexpr absl::Duration kReportTime = absl::Seconds(30);
// A node that gets a copy can miss the comparison, so there is another one after this time, and then after twice that.
constexpr absl::Duration kRepairTime = absl::Seconds(2);
// A node that is unreachable for a shorter time may only be busy, so the comparison waits for it.
constexpr absl::Duration kAbsence = absl::Seconds(2);
constexpr size_t kComparisonsKept = 4;
// Begins the difference of a node that can't read its state. Such a node needs no order to get a copy.
constexpr char kDamagedStore[] = "damaged store: ";
// Why there is no verdict on a node that agrees with all who answered, if those are no majority.
constexpr char kTooFew[] = "too few nodes could be compared";

bool SaysDamaged(const v1::Member& member) { return member.condition() == replica::kStoreDamagedCondition; }
bool IsDamaged(const v1::ReplicaState& state) { return absl::StartsWith(state.difference(), kDamagedStore); }
bool HasAnswered(const v1::ReplicaState& state) {
  return state.condition() != v1::REPLICA_CONDITION_UNSPECIFIED || state.difference() == kTooFew;
}

// Whether an earlier comparison says more about a node: a later one is short, and does not know of past repairs.
bool KnowsMore(const v1::ReplicaState& earlier, const v1::ReplicaState& later) {
  return later.condition() == v1::REPLICA_CONDITION_UNSPECIFIED ||
         (later.condition() == v1::REPLICA_CONDITION_SAME && earlier.condition() == v1::REPLICA_CONDITION_REPAIRED);
}

bool AnyReplicaIs(const v1::VerifyReplicasResponse& comparison, v1::ReplicaCondition condition) {
  return std::ranges::count(comparison.replicas(), condition, &v1::ReplicaState::condition) > 0;
}

// If the nodes that did not answer are needed for a majority, nobody knows which of the others are right.
bool IsConclusive(const v1::VerifyReplicasResponse& comparison) {
  return AnyReplicaIs(comparison, v1::REPLICA_CONDITION_SAME) ||
         AnyReplicaIs(comparison, v1::REPLICA_CONDITION_REPAIRED) ||
         std::ranges::all_of(comparison.replicas(), HasAnswered);
}

StateDigest DamageReport(LogIndex index, const std::string& damage) {
  StateDigest report;
  report.set_index(index);
  report.set_damage(Quoted(damage));
  return report;
}

std::string Serialize(VerifyCommand step) {
  storage::v1::Command command;
  *command.mutable_verify() = std::move(step);
  return command.SerializeAsString();
}

OwnCalls::Submit SubmitTo(api::Backend* node) {
  return [node](std::string command, absl::Duration limit, api::Done done) {
    node->SubmitCommand(CommandClass::kFollowUp, std::move(command), limit, 0, std::move(done));
  };
}

// Other nodes report too, because they may be voters by the time that the comparison ends.
std::map<uint32_t, StateDigest> OfVoters(std::map<uint32_t, StateDigest> digests,
                                         const v1::GetClusterStatusResponse& cluster) {
  std::erase_if(digests, [&cluster](const auto& digest) {
    return std::ranges::count(cluster.members(), digest.first, &v1::Member::node_id) == 0;
  });
  return digests;
}

// The state that more than half of all voters have; null if there is none.
const StateDigest* MajorityOf(const std::map<uint32_t, StateDigest>& digests, int nodes) {
  for (const auto& [node, digest] : digests) {
    const auto same = std::count_if(digests.begin(), digests.end(), [&digest = digest](const auto& other) {
      return store::FirstDifference(digest, other.second).empty();
    });
    if (2 * same > nodes) return &digest;
  }
  return nullptr;
}

}  // namespace

Verifier::Verifier(api::Backend* node, store::Store* store, std::function<void()> replace_state)
    : node_(node),
      store_(store),
      replace_state_(std::move(replace_state)),
      calls_(SubmitTo(node)),
      reports_(SubmitTo(node)) {}

void Verifier::EndCalls() {
  stopping_ = true;
  calls_.Stop();
  reports_.Stop();
}

void Verifier::Stop() {
  EndCalls();
  digest_thread_.Stop();
}

void Verifier::OnApplied(std::vector<queue::VerifyStep> steps) {
  for (queue::VerifyStep& step : steps) {
    switch (step.command.step_case()) {
      case VerifyCommand::kBegin:
        digest_thread_.Post([this, index = step.index] { SendDigest(index); });
        break;
      case VerifyCommand::kDigest: {
        const std::lock_guard lock(mutex_);
        StateDigest& digest = *step.command.mutable_digest();
        Digests& digests = digest.damage().empty() ? digests_[digest.index()] : damage_;
        digests[digest.node_id()].Swap(&digest);
        if (digests_.size() > kComparisonsKept) digests_.erase(digests_.begin());
        break;
      }
      case VerifyCommand::kRepair:
        if (step.command.repair() == node_->ClusterStatus().node_id()) replace_state_();
        break;
      case VerifyCommand::STEP_NOT_SET:
        break;
    }
  }
}

void Verifier::OnRepaired(LogIndex index, std::string damage) {
  digest_thread_.Post([this, index, damage = std::move(damage)] { Report(DamageReport(index, damage)); });
}

void Verifier::SendDigest(LogIndex index) {
  if (index <= digested_) return;
  // Without a digest, the node that asked will say that this one did not answer.
  absl::StatusOr<StateDigest> digest;
  if (!RunView("digest", [&] { digest = store_->Digest(stopping_); }) || stopping_) return;
  if (absl::IsDataLoss(digest.status())) return Report(DamageReport(index, std::string(digest.status().message())));
  if (!digest.ok()) return LogFailedView("digest", "", digest.status());
  digested_ = digest->index();
  Report(*std::move(digest));
}

void Verifier::Report(StateDigest digest) {
  digest.set_node_id(node_->ClusterStatus().node_id());
  VerifyCommand report;
  report.mutable_digest()->Swap(&digest);
  reports_.Make(Serialize(std::move(report)), kReportTime);
}

Verifier::Digests Verifier::DamageSince(LogIndex index) {
  const std::lock_guard lock(mutex_);
  Digests damage = damage_;
  std::erase_if(damage, [index](const auto& report) { return report.second.index() < index; });
  return damage;
}

Verifier::Digests Verifier::DigestsFrom(LogIndex index, const v1::GetClusterStatusResponse& cluster) {
  const std::lock_guard lock(mutex_);
  Digests most;
  for (auto at = digests_.lower_bound(index); at != digests_.end(); ++at) {
    if (Digests digests = OfVoters(at->second, cluster); digests.size() > most.size()) most = std::move(digests);
  }
  return most;
}

absl::StatusOr<v1::VerifyReplicasResponse> Verifier::Compare(absl::Time until) {
  std::map<uint32_t, std::string> repaired;
  absl::StatusOr<v1::VerifyReplicasResponse> response = CompareOnce(until, &repaired);
  while (absl::IsAborted(response.status())) response = CompareOnce(until, &repaired);
  if (!response.ok()) return response;
  for (v1::ReplicaState& replica : *response->mutable_replicas()) {
    const auto damage = repaired.find(replica.node_id());
    if (damage == repaired.end() || replica.condition() != v1::REPLICA_CONDITION_SAME) continue;
    replica.set_condition(v1::REPLICA_CONDITION_REPAIRED);
    replica.set_difference(kDamagedStore + damage->second);
  }
  return response;
}

absl::StatusOr<v1::VerifyReplicasResponse> Verifier::CompareOnce(absl::Time until,
                                                                 std::map<uint32_t, std::string>* repaired) {
  VerifyCommand begin;
  begin.set_begin(true);
  const std::optional<CallOutcome> begun = calls_.Make(Serialize(std::move(begin)), until - MonotonicNow());
  if (begun && begun->end == CallEnd::kRestoring) return absl::FailedPreconditionError("a snapshot is being restored");
  if (!begun || begun->end != CallEnd::kDone) return absl::UnavailableError("no leader began the comparison");
  const LogIndex index = begun->result.verify();
  Digests digests;
  Digests damaged;
  v1::GetClusterStatusResponse cluster;
  absl::Time awaited_at = MonotonicNow();  // when a reachable node last owed its answer
  for (bool complete = false; !complete && MonotonicNow() < until;) {
    if (!calls_.Pause(kCollectInterval)) return absl::UnavailableError("the node is stopping");
    cluster = node_->ClusterStatus();
    digests = DigestsFrom(index, cluster);
    damaged = OfVoters(DamageSince(index), cluster);
    for (const auto& [node, report] : damaged) {
      if (report.index() == index) continue;
      (*repaired)[node] = report.damage();
      return absl::AbortedError("a node has skipped the comparison");
    }
    complete = true;
    for (const v1::Member& member : cluster.members()) {
      if (digests.contains(member.node_id()) || damaged.contains(member.node_id()) || SaysDamaged(member)) continue;
      if (member.reachable()) awaited_at = MonotonicNow();
      complete = complete && MonotonicNow() - awaited_at >= kAbsence;
    }
  }
  v1::VerifyReplicasResponse response = Judge(cluster, digests, damaged);
  response.set_index(digests.empty() ? index : digests.begin()->second.index());
  return response;
}

v1::VerifyReplicasResponse Verifier::Judge(const v1::GetClusterStatusResponse& cluster, const Digests& digests,
                                           const Digests& damaged) {
  v1::VerifyReplicasResponse response;
  const StateDigest* right = MajorityOf(digests, cluster.members_size());
  for (const v1::Member& member : cluster.members()) {
    v1::ReplicaState* replica = response.add_replicas();
    replica->set_node_id(member.node_id());
    if (const auto report = damaged.find(member.node_id()); report != damaged.end() || SaysDamaged(member)) {
      replica->set_condition(v1::REPLICA_CONDITION_DIFFERS);
      replica->set_difference(kDamagedStore +
                              (report != damaged.end() ? report->second.damage() : "its log names the file"));
      continue;
    }
    const auto own = digests.find(member.node_id());
    if (own == digests.end()) continue;
    std::string difference;
    for (const auto& [node, other] : digests) {
      if (difference.empty()) difference = store::FirstDifference(right != nullptr ? *right : other, own->second);
    }
    if (!difference.empty()) {
      replica->set_condition(v1::REPLICA_CONDITION_DIFFERS);
      replica->set_difference(Describe(difference));
    } else if (right != nullptr) {
      replica->set_condition(v1::REPLICA_CONDITION_SAME);
    } else {
      replica->set_difference(kTooFew);
    }
  }
  return response;
}

absl::StatusOr<v1::VerifyReplicasResponse> Verifier::Verify(bool repair, absl::Duration limit) {
  const std::unique_lock turn(turn_, std::try_to_lock);
  if (!turn) return absl::ResourceExhaustedError("another comparison is in progress");
  const absl::Time until = MonotonicNow() + limit;
  absl::StatusOr<v1::VerifyReplicasResponse> first = Compare(until);
  if (!repair || !first.ok()) return first;

  const auto order_copy = [&](uint32_t node) {
    VerifyCommand command;
    command.set_repair(node);
    calls_.Make(Serialize(std::move(command)), until - MonotonicNow());
  };
  std::map<uint32_t, std::string> wrong;  // nodes, and what differed
  const bool majority = AnyReplicaIs(*first, v1::REPLICA_CONDITION_SAME);
  const bool some_intact = std::any_of(first->replicas().begin(), first->replicas().end(),
                                       [](const auto& replica) { return HasAnswered(replica) && !IsDamaged(replica); });
  for (const v1::ReplicaState& replica : first->replicas()) {
    if (replica.condition() != v1::REPLICA_CONDITION_DIFFERS) continue;
    if (IsDamaged(replica) ? !some_intact : !majority) continue;
    if (!IsDamaged(replica)) order_copy(replica.node_id());
    wrong[replica.node_id()] = replica.difference();
  }
  absl::StatusOr<v1::VerifyReplicasResponse> last = first;
  absl::Duration patience = kRepairTime;
  for (bool repaired = wrong.empty(); !repaired && MonotonicNow() < until; patience *= 2) {
    absl::StatusOr<v1::VerifyReplicasResponse> next = Compare(std::min(until, MonotonicNow() + patience));
    if (next.ok() && IsConclusive(*next)) {
      repaired = true;
      for (v1::ReplicaState& replica : *next->mutable_replicas()) {
        const auto found = wrong.find(replica.node_id());
        if (found == wrong.end()) {
          const auto earlier = std::ranges::find(last->replicas(), replica.node_id(), &v1::ReplicaState::node_id);
          if (earlier != last->replicas().end() && KnowsMore(*earlier, replica)) replica = *earlier;
          continue;
        }
        if (replica.condition() == v1::REPLICA_CONDITION_SAME ||
            replica.condition() == v1::REPLICA_CONDITION_REPAIRED) {
          replica.set_condition(v1::REPLICA_CONDITION_REPAIRED);
          replica.set_difference(found->second);
        } else {
          repaired = false;
          // A node that restarts before its copy has arrived forgets that it needs one.
          const bool differs = replica.condition() == v1::REPLICA_CONDITION_DIFFERS && !IsDamaged(replica);
          if (differs && majority) order_copy(replica.node_id());
        }
      }
      last = std::move(next);
    }
    // If the node is gone, comparing takes little time here, but all others read everything they have.
    if (!repaired && !calls_.Pause(std::min(patience / 4, until - MonotonicNow()))) break;
  }
  return last;
}

std::string Verifier::Describe(std::string_view prefix) {
  std::string what(store::MeaningOf(prefix));
  const uint32_t number = store::QueueOf(prefix);
  if (number == 0) return what;
  std::string from;
  do {
    const absl::StatusOr<api::QueueStatsPage> page = node_->reads().ListQueues(from, 1'000);
    if (!page.ok()) return absl::StrCat(what, " of queue number ", number);
    for (const api::QueueStats& queue : page->queues) {
      if (queue.number == number) return absl::StrCat(what, " of queue ", Quoted(queue.queue));
    }
    from = page->next;
  } while (!from.empty());
  return absl::StrCat(what, " of a deleted queue");
}

}  // namespace fila::node
