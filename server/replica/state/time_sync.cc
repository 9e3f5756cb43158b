#include "server/replica/state/time_sync.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <utility>

#include "absl/strings/str_format.h"
#include "server/replica/log/wire.h"

namespace fila::replica {
namespace {

// A smaller change in the wall clock's distance to cluster time is not worth a write.
constexpr int64_t kClockMovedUs = 250'000;
// A clock that is right can still seem this far behind, because the remembered distance is an estimate.
constexpr int64_t kClockSlackUs = 2'000'000;
// If the leader is this far ahead of a follower's estimate, its clock has jumped, or the follower's stood still.
constexpr int64_t kClockLeapUs = 1'000'000;

int64_t OffsetOf(const ClockPair& clocks) { return clocks.cluster_us - clocks.wall_us; }

}  // namespace

TimeSync::TimeSync(StepContext* step, Links* links, const Role* role, const ClockPair* remembered)
    : step_(*step),
      now_(step->now),
      links_(*links),
      role_(*role),
      remembered_(*remembered),
      cristian_(step->options.time_sync_interval, step->options.heartbeat_timeout) {}

ClockPair TimeSync::ReadClocks() const { return {.cluster_us = NowUs(), .wall_us = absl::ToUnixMicros(now_.wall)}; }

bool TimeSync::ClockMoved() const {
  if (!clock_.known()) return false;
  return remembered_.cluster_us == 0 || std::abs(OffsetOf(ReadClocks()) - OffsetOf(remembered_)) > kClockMovedUs;
}

// Until this process hears a leader, it assumes that the wall clock is as far from cluster time as it was before.
ReportedTime TimeSync::OwnTime() const {
  if (clock_.known()) return {.us = NowUs(), .at = now_.monotonic, .known = true};
  const int64_t offset_us = step_.Planted(PlantedBug::kClockOffsetForgotten) ? 0 : OffsetOf(remembered_);
  return {.us = absl::ToUnixMicros(now_.wall) + offset_us, .at = now_.monotonic, .known = false};
}

void TimeSync::AddTime(peer::v1::Promise* promise) const {
  const ReportedTime time = OwnTime();
  promise->set_time_us(time.us);
  promise->set_time_known(time.known);
}

// A new leader continues from its own estimate of the old leader's clock. If it has none, it takes the latest estimate
// that came with a promise. If nobody has one, because the whole cluster was restarted, the earliest time counts, so
// that no lease ends too early. But a time that the cluster has already passed comes from a clock that was set back.
int64_t TimeSync::InitialClusterTime(const std::map<NodeId, Promiser>& promisers, int64_t last_stamp_us) const {
  if (clock_.known()) return NowUs();
  const int64_t passed_us = std::max(last_stamp_us, remembered_.cluster_us);
  std::optional<int64_t> latest_known;
  std::optional<int64_t> earliest;
  const auto consider = [&](const ReportedTime& reported) {
    const int64_t us = reported.us + absl::ToInt64Microseconds(now_.monotonic - reported.at);
    if (reported.known) latest_known = std::max(us, latest_known.value_or(us));
    if (us >= passed_us - kClockSlackUs) earliest = std::min(us, earliest.value_or(us));
  };
  consider(OwnTime());
  for (const auto& [id, promiser] : promisers) {
    if (id != step_.options.id && promiser.time.us != 0) consider(promiser.time);
  }
  return latest_known.value_or(std::max(passed_us, earliest.value_or(passed_us)));
}

void TimeSync::Observe(int64_t leader_us) {
  // A round trip from before the leap would set the estimate back again.
  if (clock_.known() && leader_us - NowUs() > kClockLeapUs) cristian_.Restart();
  clock_.Observe(leader_us, now_.monotonic);
}

void TimeSync::AskWhenDue() {
  if (!Follows(role_) || !leader() || !leader()->serving || leader()->epoch.node == step_.options.id) return;
  if (cristian_epoch_ != leader()->epoch) {
    cristian_epoch_ = leader()->epoch;
    cristian_.Restart();
    clock_.ChangeLeader();
  }
  const std::optional<uint64_t> sequence = cristian_.Poll(now_.monotonic);
  if (!sequence) return;
  peer::v1::Envelope envelope;
  ToWire(cristian_epoch_, envelope.mutable_time_request()->mutable_epoch());
  envelope.mutable_time_request()->set_sequence(*sequence);
  links_.Send(cristian_epoch_.node, std::move(envelope));
}

void TimeSync::OnRequest(NodeId from, const peer::v1::TimeRequest& request) {
  if (!Leads(role_) || !leader()->serving || FromWire(request.epoch()) != leader()->epoch) return;
  peer::v1::Envelope envelope;
  peer::v1::TimeReply& reply = *envelope.mutable_time_reply();
  *reply.mutable_epoch() = request.epoch();
  reply.set_sequence(request.sequence());
  reply.set_cluster_time_us(NowUs());
  links_.Send(from, std::move(envelope));
}

void TimeSync::OnReply(NodeId from, const peer::v1::TimeReply& reply, Epoch promised) {
  const Epoch epoch = FromWire(reply.epoch());
  if (!Follows(role_) || epoch != cristian_epoch_ || epoch.node != from) return;
  if (epoch < promised) return;  // from a leader that has been replaced
  const std::optional<ClockReading> reading =
      cristian_.OnAnswer(reply.sequence(), reply.cluster_time_us(), now_.monotonic);
  if (!reading) return;
  clock_.Synchronise(*reading);
  const std::optional<ClockOffset> clock = WallClockOffset(now_);
  step_.Trace(absl::StrFormat("time_sync offset_ms=%.3f error_ms=%.3f leader=%d samples=%d",
                              absl::ToDoubleMilliseconds(clock->offset), absl::ToDoubleMilliseconds(clock->error),
                              ToInt(from), reading->samples));
}

// Only to show people.
std::optional<ClockOffset> TimeSync::WallClockOffset(const Now& now) const {
  const absl::Duration error = Leads(role_) ? absl::ZeroDuration() : clock_.ErrorAt(now.monotonic);
  if (error == absl::InfiniteDuration()) return std::nullopt;
  return ClockOffset{.offset = absl::FromUnixMicros(clock_.At(now.monotonic)) - now.wall, .error = error};
}

}  // namespace fila::replica
