// Rule 11: hands committed entries to the state machine, in order. It runs on another thread and reports back as
// Applied.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/text/quoted.h"
#include "server/replica/core/core.h"

namespace fila::replica {
namespace {

// So many entries are a batch already. A follower that catches up must not pause between its batches.
constexpr LogIndex kEntriesGatheredMax = 64;
constexpr int kRelaxedIntervalsToForget = 5;

// Rule 18: when due rows need an entry of their own; 0: never. Each task makes a row due when its dedup window ends,
// and any batch forgets it. So that waits until there has been no entry for `quiet`, unless a batch has left rows over.
int64_t EntryNeededAtUs(const Applied& applied, absl::Duration quiet) {
  const queue::Hints& hints = applied.hints;
  const int64_t last_us = applied.state.cluster_time_us;
  if (hints.next_due_us <= last_us) return hints.next_due_us;
  const int64_t forget_us = std::max(hints.next_due_us, last_us + absl::ToInt64Microseconds(quiet));
  return hints.urgent_due_us == 0 ? forget_us : std::min(forget_us, hints.urgent_due_us);
}

}  // namespace

// Applies only what is on this node's own disk.
void Replica::Impl::ApplyCommitted() {
  if (disk_.state().accepted != accepted_ || reads_.IsPending(PendingRead::Purpose::kApply)) return;
  if (copier_.BlocksApplying()) return;
  const LogIndex end = std::min(commit_, IntactThrough(disk_.state().last_index));
  if (readers_.Present(now_.monotonic)) {
    apply_not_before_ = std::min(apply_not_before_, now_.monotonic + options_.gather_interval);
  }
  // A follower on which no call waits lets a few entries gather, and applies them together.
  const LogIndex next = to_apply_.last_given() + 1;
  const bool can_wait = Following() && calls_.empty() && now_.monotonic < apply_not_before_;
  if (can_wait && end < next + kEntriesGatheredMax && log_.HasBody(next)) return;
  while (to_apply_.last_given() < end && to_apply_.HasRoom(options_.limits)) {
    const LogIndex index = to_apply_.last_given() + 1;
    const Log::Slot& slot = log_.At(index);
    if (slot.body == nullptr) {
      RequestRead({.purpose = PendingRead::Purpose::kApply, .from = index}, end, options_.limits.read_bytes);
      return;
    }
    HandToApply({slot.header, slot.body});
  }
}

void Replica::Impl::HandToApply(Entry entry) {
  const bool relaxed = !readers_.Present(now_.monotonic) && entry.body->size() <= options_.limits.relaxed_bytes;
  apply_not_before_ = now_.monotonic + (relaxed ? options_.relaxed_interval : options_.gather_interval);
  to_apply_.Give(entry.header.index, entry.body->size(), now_.monotonic);
  const bool wanted = calls_.AwaitsResultOf(entry.header.index);
  out_.apply.push_back({.entry = std::move(entry), .results_wanted = wanted});
}

void Replica::Impl::WatchLag() {
  if (Serving()) lag_.OnLeaderCommit(ApplyLags() ? commit_ : applied_.index, now_.monotonic);
  lag_.Update(applied_.index, now_.monotonic);
}

void Replica::Impl::On(Applied& event) {
  applied_ = event.state;
  kept_version_ = event.kept_version;
  to_apply_.OnApplied(applied_.index, now_.monotonic);
  next_due_us_ = EntryNeededAtUs(event, kRelaxedIntervalsToForget * options_.relaxed_interval);
  if (Leading()) leadership()->stalls.OnApplied(applied_.index, time_.NowUs());
  // Rule 17: the next entry's time finishes the catch-up.
  if (event.hints.catch_up_us != 0 && Leading()) {
    time_.CatchUp(event.hints.catch_up_us);
    leadership()->owes_entry = true;
  }
  if (Serving()) {
    for (const queue::RequeuedTask& task : event.hints.requeued) {
      Trace(absl::StrCat("task_requeued queue=", task.queue, " task_id=", AsValue(task.task_id),
                         " attempt=", task.attempt));
    }
    for (const queue::DeadTask& task : event.hints.dead) {
      Trace(absl::StrCat("task_dead queue=", task.queue, " task_id=", AsValue(task.task_id),
                         " attempts=", task.attempts));
    }
  }
  if (heartbeat_pace_.OnApplied(event, now_.monotonic)) heartbeat_at_ = now_.monotonic;
  calls_.OnApplied(event);
}

}  // namespace fila::replica
