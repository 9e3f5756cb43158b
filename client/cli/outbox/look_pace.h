// Decides how long a relay pauses before it looks for rows again. Each look costs the database time, so a relay looks
// often only while rows come. Pure, and not thread-safe.
#ifndef FILA_CLIENT_CLI_OUTBOX_LOOK_PACE_H_
#define FILA_CLIENT_CLI_OUTBOX_LOOK_PACE_H_

#include <algorithm>
#include <utility>

#include "absl/time/time.h"

namespace fila::cli {

class LookPace {
 public:
  // What all queues' turns have cost the database.
  struct Cost {
    absl::Duration search;
    absl::Duration passing;  // the reads that found only rows that wait for their set or group
  };

  // With a positive `poll_interval`, no pause is shorter than that.
  explicit LookPace(absl::Duration poll_interval)
      : fixed_(poll_interval > absl::ZeroDuration()), idle_pause_(fixed_ ? poll_interval : kIdlePause) {}

  absl::Duration idle_pause() const { return idle_pause_; }

  // This relay has just relayed rows.
  void NoteRows(absl::Time now) {
    last_rows_ = now;
    had_rows_ = true;
  }

  absl::Duration NextPause(absl::Time now, const Cost& cost) {
    // More rows may have come while the last ones were sent.
    const absl::Duration for_rows =
        std::exchange(had_rows_, false) ? absl::ZeroDuration() : std::max(kPauseMin, (now - last_rows_) / kQuietShare);
    const absl::Duration for_cost = kQuickRestFactor * (cost.search + cost.passing - kQuickSearchMax);
    const absl::Duration pause = fixed_ ? idle_pause_ : std::min(std::max(for_rows, for_cost), idle_pause_);
    return std::max(pause, std::min(std::max(kRestFactor * (cost.search - kUsualSearchMax), cost.passing), kRestMax));
  }

 private:
  static constexpr absl::Duration kPauseMin = absl::Milliseconds(2);
  static constexpr absl::Duration kIdlePause = absl::Milliseconds(25);
  static constexpr int kQuietShare = 10;  // the pause grows with the time since the last row
  // Deleted rows slow the search until a vacuum removes them. The relay then gives up its short pauses first.
  static constexpr int kQuickRestFactor = 4;
  static constexpr absl::Duration kQuickSearchMax = absl::Microseconds(250);
  // Then it rests this many times as long as the search took, so that it stays a small load. But on a busy server, any
  // search can take a few milliseconds.
  static constexpr int kRestFactor = 20;
  static constexpr absl::Duration kUsualSearchMax = absl::Milliseconds(4);
  static constexpr absl::Duration kRestMax = absl::Seconds(5);

  const bool fixed_;
  const absl::Duration idle_pause_;
  absl::Time last_rows_ = absl::InfinitePast();
  bool had_rows_ = false;  // since the last pause
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_LOOK_PACE_H_
