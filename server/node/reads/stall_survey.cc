#include "server/node/reads/stall_survey.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "server/common/tasks/set_states.h"
#include "server/queue/views/stall_views.h"
#include "server/queue/views/views.h"

namespace fila::node {
namespace {

// For each of the four searches.
constexpr int kSurveyPagesMax = 20;
constexpr int kSurveyPageRows = queue::kStallPageTasksMax;
// Ordinary work gets no series, which would come and go with the load.
constexpr absl::Duration kStallShownFrom = absl::Minutes(1);

using Figures = metrics::Stalls::Figures;

void RaiseFigure(const std::string& name, double value, Figures* figures) {
  double& highest = (*figures)[name];
  highest = std::max(highest, value);
}

void KeepHighestFigures(Figures* figures) {
  std::vector<std::pair<std::string, double>> sorted(figures->begin(), figures->end());
  std::stable_sort(sorted.begin(), sorted.end(), [](const auto& a, const auto& b) { return a.second > b.second; });
  sorted.resize(std::min(sorted.size(), metrics::kStalledQueuesShownMax));
  *figures = Figures(sorted.begin(), sorted.end());
}

class StallSurvey {
 public:
  StallSurvey(store::Store* store, int64_t now_us, const Dates* dates)
      : store_(store), now_us_(now_us), dates_(dates) {}

  // `view` returns the page that starts at its second argument. One that fails ends the search, and the store logs it.
  template <typename Page, typename View>
  void Search(const char* name, const View& view) {
    skipped_ = false;
    bool ended = false;
    std::string from;
    for (int pages = 0; pages < kSurveyPagesMax && !ended; ++pages) {
      Page page;
      if (!store_->Read({name}, [&](const store::ViewedState& state) { page = view(state, from); }).ok()) break;
      from = Add(page);
      ended = from.empty();
    }
    found_.partial[name] = ended && !skipped_ ? 0 : 1;
  }

  metrics::Stalls Finish() && {
    for (Figures* figures : {&found_.leased_seconds, &found_.snoozed_seconds, &found_.debounced_seconds,
                             &found_.set_idle_ratio, &found_.failed_sets, &found_.paused_schedules}) {
      KeepHighestFigures(figures);
    }
    return std::move(found_);
  }

 private:
  // These return where the next page starts.
  std::string Add(const queue::StallPage& page) {
    for (const queue::Stall& stall : page.stalls) {
      const absl::Duration age =
          absl::Microseconds(dates_ == nullptr ? now_us_ - stall.since_us : dates_->AgeUs(stall.since_us, now_us_));
      if (age >= kStallShownFrom) RaiseFigure(stall.queue, absl::ToDoubleSeconds(age), FiguresOf(stall.kind));
    }
    skipped_ = skipped_ || page.skipped;
    return page.next;
  }

  std::string Add(const storage::v1::SetPage& page) {
    for (const storage::v1::SetState& set : page.sets()) {
      if (HasFailed(set)) ++found_.failed_sets[set.queue()];
      if (set.closed() || set.forget_us() == 0) continue;
      const absl::Duration allowed = absl::Microseconds(set.abandon_after_us());
      const absl::Duration idle = allowed - absl::Microseconds(set.forget_us() - now_us_);
      if (idle >= kStallShownFrom) RaiseFigure(set.queue(), absl::FDivDuration(idle, allowed), &found_.set_idle_ratio);
    }
    return page.next();
  }

  std::string Add(const storage::v1::SchedulePage& page) {
    for (const storage::v1::ScheduleState& state : page.schedules()) {
      if (state.paused()) ++found_.paused_schedules[state.schedule().enqueue().queue()];
    }
    return page.next();
  }

  Figures* FiguresOf(queue::StallKind kind) {
    if (kind == queue::StallKind::kLeased) return &found_.leased_seconds;
    return kind == queue::StallKind::kSnoozed ? &found_.snoozed_seconds : &found_.debounced_seconds;
  }

  store::Store* store_;
  int64_t now_us_;
  const Dates* dates_;
  bool skipped_ = false;  // by the current search
  metrics::Stalls found_;
};

}  // namespace

metrics::Stalls SurveyStalls(store::Store* store, int64_t now_us, const Dates* dates) {
  StallSurvey survey(store, now_us, dates);
  survey.Search<queue::StallPage>("leases", [](const auto& state, const auto& from) {
    return queue::ReadLeasedStalls(state.table, state.lease_index, from);
  });
  survey.Search<queue::StallPage>(
      "delays", [](const auto& state, const auto& from) { return queue::ReadDelayedStalls(state.table, from); });
  survey.Search<storage::v1::SetPage>(
      "sets", [](const auto& state, const auto& from) { return queue::ReadSets(state.table, from, kSurveyPageRows); });
  survey.Search<storage::v1::SchedulePage>("schedules", [](const auto& state, const auto& from) {
    return queue::ReadSchedules(state.table, from, kSurveyPageRows);
  });
  return std::move(survey).Finish();
}

}  // namespace fila::node
