#include "server/node/clocks/clock_keeper.h"

#include <algorithm>
#include <cstdlib>
#include <future>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/proto/proto_time.h"
#include "server/common/features.h"
#include "server/node/base/clock.h"
#include "server/node/base/thread_name.h"
#include "server/node/clocks/clock_agreement.h"
#include "server/queue/views/clock_views.h"

namespace fila::node {
namespace {

// How often a node looks at its own clock, and at those of the others while its own is as recorded.
constexpr absl::Duration kOwnClockInterval = absl::Milliseconds(200);
constexpr absl::Duration kAllClocksInterval = absl::Seconds(1);
constexpr absl::Duration kRecordTime = absl::Seconds(5);
// How long a catch-up waits for the clocks to agree, as after an election, and how often it looks.
constexpr absl::Duration kAgreementTime = absl::Seconds(3);
constexpr absl::Duration kCatchUpPause = absl::Milliseconds(20);
// The status warns of a lag above this. The alerts in docker/alerts.yml have the same limits.
constexpr absl::Duration kLargeLag = absl::Minutes(1);
// Nothing needs to be done if cluster time is ahead, so that warning ends by itself.
constexpr absl::Duration kAheadWarningTime = absl::Hours(24);
constexpr int kPreviewQueuesMax = 1000;

bool ClocksDiffer(int64_t one_us, int64_t other_us) { return std::abs(one_us - other_us) > kClockToleranceUs; }

std::string LagText(absl::Duration lag) {
  return absl::FormatDuration(absl::Floor(lag + absl::Milliseconds(500), absl::Seconds(1)));
}

void FillEffects(const queue::CatchUpPreview& preview, v1::CatchUpClockResponse* response) {
  response->set_sets_forgotten(preview.sets_forgotten());
  response->set_incomplete(!preview.complete());
  for (const auto& [name, counts] : preview.queues()) {
    if (response->queues_size() == kPreviewQueuesMax) return response->set_incomplete(true);
    v1::CatchUpEffect* effect = response->add_queues();
    effect->set_queue(name);
    effect->set_due(counts.due);
    effect->set_due_early(counts.due_early);
    effect->set_expired(counts.expired);
    effect->set_expired_early(counts.expired_early);
    effect->set_dead_dropped(counts.dead_dropped);
    effect->set_history_dropped(counts.history_dropped);
    effect->set_ids_forgotten(counts.ids_forgotten);
  }
}

}  // namespace

ClockKeeper::ClockKeeper(api::Backend* node, store::Store* store, Published* published, EventHub* events,
                         absl::Duration heartbeat_timeout)
    : node_(node),
      store_(store),
      published_(published),
      events_(events),
      heartbeat_timeout_(heartbeat_timeout),
      settling_time_(3 * heartbeat_timeout),
      records_([node](std::string command, absl::Duration limit, api::Done done) {
        node->SubmitToStay(CommandClass::kFollowUp, std::move(command), limit, 0, std::move(done));
      }) {}

void ClockKeeper::Start() {
  thread_ = std::thread([this] {
    NameThisThread("fila:clock");
    while (records_.Pause(kOwnClockInterval)) Look();
  });
}

void ClockKeeper::Stop() {
  records_.Stop();
  if (thread_.joinable()) thread_.join();
}

void ClockKeeper::LoadDates() {
  storage::v1::StoredClock stored;
  const auto read = [&stored](const store::ViewedState& state) { stored = queue::ReadClock(state.table); };
  if (store_->Read({"clock"}, read).ok()) published_->wall_time().SetDates(std::move(stored));
}

std::shared_ptr<const Dates> ClockKeeper::CurrentDates() const {
  std::shared_ptr<const Dates> dates = published_->wall_time().dates();
  return dates == nullptr ? std::make_shared<const Dates>(storage::v1::StoredClock()) : dates;
}

// Just after a catch-up, the others' last heartbeats still report the old lag, which must not be recorded again.
bool ClockKeeper::IsSettling(const Dates& dates) const {
  const absl::Duration age = absl::Microseconds(published_->ClusterTimeUs(MonotonicNow()) - dates.newest().from_us());
  return dates.catching_up() || (dates.newest().skipped_us() != 0 && age < settling_time_);
}

void ClockKeeper::Look() {
  const std::shared_ptr<const Dates> dates = CurrentDates();
  if (!node_->ready() || IsSettling(*dates)) return;
  const replica::Now now = ReadClocks();
  const int64_t cluster_us = published_->ClusterTimeUs(now.monotonic);
  const int64_t own_lag_us = absl::ToUnixMicros(now.wall) - cluster_us;
  const int64_t recorded_us = dates->newest().lag_us();
  WallTime& wall_time = published_->wall_time();
  wall_time.NoteOwnClock(cluster_us, now.wall);
  if (!differs_since_ && !ClocksDiffer(own_lag_us, recorded_us) && now.monotonic < compare_at_) return;
  compare_at_ = now.monotonic + kAllClocksInterval;
  if (confirmed_us_ == 0) confirmed_us_ = wall_time.own_step().at_us;

  const std::optional<int64_t> lag_us = AgreedLagUs(node_->ClusterStatus(), recorded_us);
  const bool differs = lag_us && ClocksDiffer(own_lag_us, *lag_us);
  if (lag_us && !differs) differs_since_.reset();
  if (differs && !differs_since_) differs_since_ = now.monotonic;
  // If all clocks step together, this node sees its own step before the others' heartbeats report theirs.
  const bool outvoted = differs && now.monotonic - *differs_since_ >= heartbeat_timeout_;
  majority_base_us_ = outvoted ? cluster_us + *lag_us - absl::ToUnixMicros(now.monotonic) : 0;
  if (!lag_us) return;
  if (!ClocksDiffer(*lag_us, recorded_us)) {
    confirmed_us_ = cluster_us;
  } else if (node_->leader().is_self) {
    Record(*dates, *lag_us);
  }
}

void ClockKeeper::Record(const Dates& dates, int64_t lag_us) {
  storage::v1::Command command;
  storage::v1::ClockCommand& clock = *command.mutable_clock();
  clock.set_seen_revision(dates.revision());
  if (dates.revision() == 0 && lag_us > 0 && published_->wall_time().began_behind()) {
    // An older version fell behind, and nobody knows when. An empty span says so: see Dates::BehindSinceUs.
    const std::optional<CallOutcome> marked = records_.Make(command.SerializeAsString(), kRecordTime);
    if (!marked || !marked->result.clock()) return;
    clock.set_seen_revision(1);
  }
  clock.set_lag_us(std::abs(lag_us) < kClockToleranceUs / 2 ? 0 : lag_us);
  // If this machine's clock made the same step, this node knows exactly which entries came after it.
  const WallTime::Step own = published_->wall_time().own_step();
  const bool same_step = !ClocksDiffer(own.lag_us, lag_us) && ClocksDiffer(own.lag_us, dates.newest().lag_us());
  clock.set_from_us(same_step ? own.at_us : confirmed_us_);
  const std::optional<CallOutcome> outcome = records_.Make(command.SerializeAsString(), kRecordTime);
  if (!outcome || !outcome->result.clock()) return;
  Announce(absl::StrCat("clocks_moved lag=", LagText(absl::Microseconds(lag_us))));
}

void ClockKeeper::Announce(std::string event) {
  events_->Publish({{.text = std::move(event), .cluster_time_us = published_->ClusterTimeUs(MonotonicNow())}});
}

absl::Duration ClockKeeper::OwnClockBehind() const {
  const int64_t base_us = majority_base_us_.load(std::memory_order_relaxed);
  if (base_us == 0) return absl::ZeroDuration();
  const replica::Now now = ReadClocks();
  return now.monotonic + absl::Microseconds(base_us) - now.wall;
}

void ClockKeeper::AddTo(v1::GetClusterStatusResponse* status) const {
  const std::shared_ptr<const Dates> dates = CurrentDates();
  if (status->has_last_write_time()) {
    const int64_t written_us = absl::ToUnixMicros(FromProto(status->last_write_time()));
    *status->mutable_last_write_time() = ToProto(absl::FromUnixMicros(dates->ToWall(written_us)));
  }
  const absl::Duration lag = absl::Microseconds(dates->lag_us());
  *status->mutable_cluster_time_lag() = ToProto(lag);
  const absl::Duration age = absl::Microseconds(published_->ClusterTimeUs(MonotonicNow()) - dates->newest().from_us());
  if (lag > kLargeLag) {
    status->add_warnings(
        absl::StrCat("cluster time is ", LagText(lag),
                     " behind the nodes' clocks, as after a pause of their machines. Delays and ttls from before then "
                     "end late. If the clocks are right, see `fila cluster catch-up --dry-run`"));
  } else if (lag < -kLargeLag && age < kAheadWarningTime) {
    status->add_warnings(absl::StrCat("cluster time is ", LagText(-lag),
                                      " ahead of the nodes' clocks, which were set back. If they are right now, so are "
                                      "all times, and there is nothing to do. This warning ends after a day"));
  }
}

CallOutcome ClockKeeper::Await(const std::function<void(api::Done)>& submit, absl::Time until) {
  const auto ended = std::make_shared<std::promise<CallOutcome>>();
  std::future<CallOutcome> end = ended->get_future();
  submit([ended](CallOutcome&& outcome) { ended->set_value(std::move(outcome)); });
  if (end.wait_until(ToSteady(until)) != std::future_status::ready) return {.end = CallEnd::kUnknown};
  return end.get();
}

absl::StatusOr<std::shared_ptr<const Dates>> ClockKeeper::AwaitAgreement(absl::Time until) {
  const auto read = [&](api::Done done) { node_->SubmitRead(until - MonotonicNow(), 0, std::move(done)); };
  if (Await(read, until).end != CallEnd::kDone) return absl::UnavailableError("no leader");
  if (node_->WhyNoData() == NoData::kRestoring) return absl::FailedPreconditionError("a snapshot is being restored");
  until = std::min(until, MonotonicNow() + settling_time_ + kAgreementTime);
  do {
    std::shared_ptr<const Dates> dates = CurrentDates();
    const std::optional<int64_t> lag_us = AgreedLagUs(node_->ClusterStatus(), dates->newest().lag_us());
    if (lag_us && !ClocksDiffer(*lag_us, dates->newest().lag_us()) && !dates->catching_up()) return dates;
    if (MonotonicNow() + kCatchUpPause >= until) return absl::AbortedError("the clocks disagree");
  } while (records_.Pause(kCatchUpPause));
  return absl::UnavailableError("the node stops");
}

absl::StatusOr<v1::CatchUpClockResponse> ClockKeeper::CatchUp(const v1::CatchUpClockRequest& request,
                                                              absl::Duration limit) {
  const std::unique_lock only_one(catch_up_mutex_, std::try_to_lock);
  if (!only_one.owns_lock()) return absl::ResourceExhaustedError("another catch-up is running");
  const absl::Time until = MonotonicNow() + limit;
  const absl::StatusOr<std::shared_ptr<const Dates>> dates = AwaitAgreement(until);
  if (!dates.ok()) return dates.status();
  const absl::Duration lag = absl::Microseconds((*dates)->lag_us());
  v1::CatchUpClockResponse response;
  *response.mutable_lag() = ToProto(lag);
  if (lag <= absl::ZeroDuration()) return response;
  const absl::Duration step_max = FromProto(request.max_step());
  if (step_max != absl::ZeroDuration() && lag > step_max) return absl::OutOfRangeError("the step is too large");
  const absl::Status done = request.validate_only() ? Preview(**dates, until, &response) : Jump(**dates, until);
  if (!done.ok()) return done;
  return response;
}

absl::Status ClockKeeper::Preview(const Dates& dates, absl::Time until, v1::CatchUpClockResponse* response) {
  const absl::Time now = MonotonicNow();
  queue::CatchUpPreview preview(
      {.behind_since_us = dates.BehindSinceUs(), .until_us = published_->ClusterTimeUs(now) + dates.lag_us()});
  // Half of the time is left for the answer. Entries are applied during the pauses.
  while (!preview.complete() && MonotonicNow() < now + (until - now) / 2 && records_.Pause(absl::Milliseconds(1))) {
    const auto count = [&preview](const store::ViewedState& state) { preview.CountMore(state.table); };
    if (!store_->Read({"clock"}, count).ok()) return absl::UnavailableError("the store can't be read");
  }
  FillEffects(preview, response);
  return absl::OkStatus();
}

absl::Status ClockKeeper::Jump(const Dates& dates, absl::Time until) {
  storage::v1::Command command;
  command.mutable_clock()->set_seen_revision(dates.revision());
  command.mutable_clock()->set_lag_us(dates.lag_us());
  command.mutable_clock()->set_catch_up(true);
  const auto submit = [&](api::Done done) {
    node_->SubmitCommand(CommandClass::kFollowUp, command.SerializeAsString(), until - MonotonicNow(), 0,
                         std::move(done));
  };
  const CallEnd end = Await(submit, until).end;
  if (end == CallEnd::kRestoring) return absl::FailedPreconditionError("a snapshot is being restored");
  // The state says whether it was done. The result may be that of a second copy of the command (rule 12).
  while (end == CallEnd::kDone && MonotonicNow() < until && records_.Pause(kCatchUpPause)) {
    const std::shared_ptr<const Dates> after = CurrentDates();
    if (after->revision() == dates.revision() || after->catching_up()) continue;
    if (after->newest().skipped_us() == 0) break;
    Announce(absl::StrCat("time_caught_up step=", LagText(absl::Microseconds(dates.lag_us()))));
    return absl::OkStatus();
  }
  return absl::DeadlineExceededError("the catch-up may have been done");
}

}  // namespace fila::node
