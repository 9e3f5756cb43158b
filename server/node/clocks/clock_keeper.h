// Rule 17: compares cluster time with the voters' clocks. If the distance has changed, the leader records that in the
// log, which changes only the dates that users see. Cluster time itself jumps only when an operator asks for it.
#ifndef FILA_SERVER_NODE_CLOCKS_CLOCK_KEEPER_H_
#define FILA_SERVER_NODE_CLOCKS_CLOCK_KEEPER_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "server/frontend/shared/requests/backend.h"
#include "server/node/base/dates.h"
#include "server/node/base/own_calls.h"
#include "server/node/base/published.h"
#include "server/node/events/event_hub.h"
#include "server/store/store.h"

namespace fila::node {

// Has its own thread. One thread starts and stops it; the rest is thread-safe.
class ClockKeeper {
 public:
  // All pointers outlive it, and are not used in the constructor.
  ClockKeeper(api::Backend* node, store::Store* store, Published* published, EventHub* events,
              absl::Duration heartbeat_timeout);
  ~ClockKeeper() { Stop(); }
  ClockKeeper(const ClockKeeper&) = delete;
  ClockKeeper& operator=(const ClockKeeper&) = delete;

  void Start();
  // Also ends the waits of a catch-up. Can be repeated.
  void Stop();

  // Publishes the store's dates. Call this at the start, and on the apply thread when they may have changed.
  void LoadDates();
  // See api::ApiSettings.
  absl::Duration OwnClockBehind() const;
  // Adds the lag and its warning, and turns the time of the last write into a date.
  void AddTo(v1::GetClusterStatusResponse* status) const;
  // See api::Backend::CatchUpClock.
  absl::StatusOr<v1::CatchUpClockResponse> CatchUp(const v1::CatchUpClockRequest& request, absl::Duration limit);

 private:
  // Never null.
  std::shared_ptr<const Dates> CurrentDates() const;
  bool IsSettling(const Dates& dates) const;
  void Look();
  void Record(const Dates& dates, int64_t lag_us);
  void Announce(std::string event);

  // The steps of a catch-up. `until` is monotonic.
  static CallOutcome Await(const std::function<void(api::Done)>& submit, absl::Time until);
  // Returns the dates once a majority of the clocks confirms their lag.
  absl::StatusOr<std::shared_ptr<const Dates>> AwaitAgreement(absl::Time until);
  absl::Status Preview(const Dates& dates, absl::Time until, v1::CatchUpClockResponse* response);
  absl::Status Jump(const Dates& dates, absl::Time until);

  api::Backend* const node_;
  store::Store* const store_;
  Published* const published_;
  EventHub* const events_;
  const absl::Duration heartbeat_timeout_;
  const absl::Duration settling_time_;
  OwnCalls records_;
  // The majority's time minus this machine's monotonic clock; 0 unless this machine's wall clock differs from it.
  std::atomic<int64_t> majority_base_us_{0};
  std::mutex catch_up_mutex_;

  // Only for the thread.
  absl::Time compare_at_ = absl::InfinitePast();  // monotonic
  int64_t confirmed_us_ = 0;                      // the last cluster time at which the clocks were as recorded
  std::optional<absl::Time> differs_since_;       // monotonic; set while this machine's clock is not the majority's
  std::thread thread_;
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_CLOCKS_CLOCK_KEEPER_H_
