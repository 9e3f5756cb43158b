#include "server/node/reads/store_reads.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "server/common/logged_view.h"
#include "server/queue/outcome.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/rows/meter.h"
#include "server/queue/views/demand.h"
#include "server/queue/views/group_search.h"
#include "server/queue/views/group_views.h"
#include "server/queue/views/lease_views.h"
#include "server/queue/views/outline_view.h"
#include "server/queue/views/revocation_views.h"
#include "server/queue/views/set_views.h"
#include "server/queue/views/views.h"
#include "server/queue/views/wait_causes.h"

namespace fila::node {
namespace {

using store::ViewedState;

struct QueueView {
  std::string queue;
  queue::QueueCounts counts;
  queue::Demand demand = {};
};

// A QueueStatsPage before the current time is known.
struct QueuePage {
  queue::AppliedState applied = {};
  std::vector<QueueView> queues = {};
  std::string next = {};
  storage::v1::TaskDetails oldest = {};
};

std::optional<QueueView> ReadQueueView(const ViewedState& state, const std::string& queue, WithDemand with_demand) {
  std::optional<queue::QueueCounts> counts = with_demand == WithDemand::kOnlyCounts
                                                 ? queue::ReadQueueCounts(state.table, queue)
                                                 : queue::ReadQueue(state.table, queue, state.ready_times);
  if (!counts.has_value()) return std::nullopt;
  queue::Demand demand{.leased = counts->leased};
  if (counts->ready > 0 && with_demand == WithDemand::kRead) {
    demand = queue::ReadDemand(state.table, state.lease_index, queue);
  }
  return QueueView{.queue = queue, .counts = *std::move(counts), .demand = demand};
}

// A page ends before a queue that can't be read. The page that starts there fails, and says where to go on.
absl::Status FillQueuePage(store::LockedStore* locked, const std::string& from, uint32_t queues_max, WithDemand demand,
                           QueuePage* page) {
  std::vector<std::string> names;
  absl::Status status = locked->Read({"queues"}, [&](const ViewedState& state) {
    page->applied = queue::ReadApplied(state.table);
    names = queue::FindQueueNames(state.table, from, size_t{queues_max} + 1);
  });
  if (!status.ok()) return status;
  queue::Work work;
  size_t next = 0;
  for (; next < std::min<size_t>(names.size(), queues_max); ++next) {
    if (work.Reaches(queue::kBudget)) {
      locked->GiveWay();
      work = {};
    }
    std::optional<QueueView> view;
    status = locked->Read({"queue", names[next]}, [&](const ViewedState& state) {
      const queue::Meter meter(state.table);
      view = ReadQueueView({.table = meter, .lease_index = state.lease_index, .ready_times = state.ready_times},
                           names[next], demand);
      work = work + meter.work();
    });
    if (!status.ok()) break;
    if (view.has_value()) page->queues.push_back(*std::move(view));
  }
  if (!status.ok() && next == 0) {
    if (names.size() > 1) status.SetPayload(kQueueAfterUnreadable, absl::Cord(names[1]));
    return status;
  }
  if (next < names.size()) page->next = names[next];
  return absl::OkStatus();
}

void FillOutlines(store::LockedStore* locked, const std::vector<api::TaskName>& names,
                  std::vector<storage::v1::TaskDetails>* tasks) {
  std::set<std::string> unreadable;
  queue::Work work;
  for (size_t i = 0; i < names.size(); ++i) {
    if (unreadable.contains(names[i].queue)) continue;
    if (work.Reaches(queue::kBudget)) {
      locked->GiveWay();
      work = {};
    }
    const absl::Status status = locked->Read({"task", names[i].queue}, [&](const ViewedState& state) {
      const queue::Meter meter(state.table);
      (*tasks)[i] = queue::ReadOutline(meter, names[i].queue, names[i].task_id);
      work = work + meter.work();
    });
    if (status.ok()) continue;
    (*tasks)[i].Clear();
    unreadable.insert(names[i].queue);
  }
}

// `now_us`: cluster time, to compute ages. The time of the last entry would stand still while nothing is written.
api::QueueStatsPage ToStats(QueuePage page, int64_t now_us, const Dates* dates) {
  if (dates != nullptr) dates->Show(&page.oldest);
  api::QueueStatsPage stats;
  stats.next = std::move(page.next);
  stats.index = page.applied.index;
  stats.cluster_time_us = dates == nullptr ? now_us : dates->ToWall(now_us);
  stats.oldest = std::move(page.oldest);
  const auto since = [&](std::optional<int64_t> time_us) -> std::optional<absl::Duration> {
    if (!time_us.has_value()) return std::nullopt;
    if (dates != nullptr) return absl::Microseconds(dates->AgeUs(*time_us, now_us));
    return absl::Microseconds(std::max<int64_t>(now_us - *time_us, 0));
  };
  for (QueueView& view : page.queues) {
    api::QueueStats queue;
    queue.queue = std::move(view.queue);
    queue.number = view.counts.number;
    queue.ready = view.counts.ready;
    queue.leased = view.counts.leased;
    queue.delayed = view.counts.delayed;
    queue.dead = view.counts.dead;
    queue.bytes = view.counts.bytes;
    queue.added = view.counts.added;
    queue.kept = view.counts.kept;
    queue.kept_bytes = view.counts.kept_bytes;
    if (view.counts.retries.has_value()) {
      queue.retrying = view.counts.retries->tasks;
      queue.retrying_delayed = view.counts.retries->delayed;
      queue.acked_while_retrying = view.counts.retries->successes;
    }
    queue.demand = view.demand.At(now_us);
    queue.demand_now = view.demand.At(now_us, 0);
    queue.oldest_age = since(view.counts.oldest_ready_enqueued_us);
    queue.longest_wait = since(view.counts.longest_ready_us);
    queue.settings = std::move(view.counts.settings);
    stats.queues.push_back(std::move(queue));
  }
  return stats;
}

class ViewReads final : public StoreReads {
 public:
  ViewReads(store::Store* store, std::function<int64_t()> now_us, const WallTime* wall_time)
      : store_(store), now_us_(std::move(now_us)), wall_time_(wall_time) {}

  absl::StatusOr<api::QueueStatsPage> GetQueue(const std::string& queue) override {
    QueuePage page;
    auto view = ReadOfQueue("queue", queue, [&](const ViewedState& state) {
      page.applied = queue::ReadApplied(state.table);
      auto found = ReadQueueView({.table = state.table, .lease_index = state.lease_index, .ready_times = nullptr},
                                 queue, WithDemand::kRead);
      page.oldest = queue::ReadOldestWaiting(state.table, state.lease_index, queue);
      return found;
    });
    if (!view.ok()) return view.status();
    page.queues.push_back(*std::move(view));
    return StatsNow(std::move(page));
  }

  absl::StatusOr<api::QueueStatsPage> ListQueues(const std::string& from, uint32_t queues_max) override {
    return ReadQueuePage(from, queues_max, WithDemand::kRead);
  }

  absl::StatusOr<api::QueueStatsPage> ListQueueCounts(const std::string& from, uint32_t queues_max) override {
    return ReadQueuePage(from, queues_max, WithDemand::kOnlyCounts);
  }

  absl::StatusOr<api::QueueStatsPage> ReadQueuePage(const std::string& from, uint32_t queues_max,
                                                    WithDemand demand) override {
    QueuePage page;
    absl::Status status = store_->WithLock(
        [&](store::LockedStore* locked) { return FillQueuePage(locked, from, queues_max, demand, &page); });
    if (!status.ok()) return status;
    return StatsNow(std::move(page));
  }

  absl::StatusOr<storage::v1::TaskPage> GetTask(const std::string& queue, const std::string& task_id) override {
    auto page = ReadOfQueue("task", queue, [&](const ViewedState& state) {
      std::optional<storage::v1::TaskPage> found = queue::ReadTask(state.table, queue, task_id);
      if (found.has_value()) queue::AddHolds(state.table, state.lease_index, queue, queue::kHoldersNamedMax, &*found);
      return found;
    });
    if (page.ok()) page->set_cluster_time_us(ClusterTimeUs(page->cluster_time_us()));
    return Dated(std::move(page));
  }

  // Entries are applied between the parts.
  absl::StatusOr<storage::v1::TaskPage> ListTasks(storage::v1::TaskQuery query) override {
    if (const auto known = dates()) known->Take(ClusterTimeUs(store_->applied().cluster_time_us), &query);
    if (query.now_us() == 0) query.set_now_us(ClusterTimeUs(0));
    absl::StatusOr<storage::v1::TaskPage> page = ListSomeTasks(query);
    if (!page.ok()) return page;
    while (page->ids_left() > 0) {
      query.mutable_task_ids()->DeleteSubrange(0, query.task_ids_size() - static_cast<int>(page->ids_left()));
      absl::StatusOr<storage::v1::TaskPage> part = ListSomeTasks(query);
      if (!part.ok()) return part;
      page->clear_ids_left();
      page->MergeFrom(*part);
    }
    page->set_cluster_time_us(ClusterTimeUs(page->cluster_time_us()));
    return Dated(std::move(page));
  }

  absl::StatusOr<storage::v1::GroupPage> ListGroups(const std::string& queue, const std::string& from) override {
    return ReadOfQueue("groups", queue, [&](const ViewedState& state) {
      return queue::ReadGroups(state.table, state.lease_index, queue, from);
    });
  }

  std::vector<storage::v1::TaskDetails> FindOutlines(const std::vector<api::TaskName>& names) override {
    std::vector<storage::v1::TaskDetails> tasks(names.size());
    const auto read = [&](store::LockedStore* locked) {
      FillOutlines(locked, names, &tasks);
      return absl::OkStatus();
    };
    store_->WithLock(read).IgnoreError();
    if (const auto known = dates()) {
      for (storage::v1::TaskDetails& task : tasks) known->Show(&task);
    }
    return tasks;
  }

  absl::StatusOr<storage::v1::SchedulePage> ListSchedules(const std::string& from, int schedules_max) override {
    return Read("schedules",
                [&](const ViewedState& state) { return queue::ReadSchedules(state.table, from, schedules_max); });
  }

  absl::StatusOr<storage::v1::SchedulePage> DueSchedules(int64_t until_us, int schedules_max) override {
    return Read("ticks", [&](const ViewedState& state) {
      return queue::ReadDueSchedules(state.table, until_us, schedules_max);
    });
  }

  absl::StatusOr<std::optional<FailingGroup>> FindFailingGroup(const std::string& queue) override {
    return Read("groups", [&](const ViewedState& state) {
      return queue::FindFailingGroup(state.table, state.lease_index, queue);
    });
  }

  absl::StatusOr<std::optional<FullGroup>> FindFullGroup(const std::string& queue) override {
    return Read("groups",
                [&](const ViewedState& state) { return queue::FindFullGroup(state.table, state.lease_index, queue); });
  }

  absl::StatusOr<storage::v1::SetPage> ListSets(const std::string& from, int sets_max) override {
    return Read("sets", [&](const ViewedState& state) { return queue::ReadSets(state.table, from, sets_max); });
  }

  absl::StatusOr<storage::v1::SetPage> GetSet(const std::string& name) override {
    auto page = Read("sets", [&](const ViewedState& state) { return queue::ReadSet(state.table, name); });
    if (page.ok()) page->set_now_us(ClusterTimeUs(0));
    return page;
  }

  absl::StatusOr<storage::v1::MemberPage> ListMembers(const storage::v1::MemberQuery& query) override {
    return Read("members", [&](const ViewedState& state) { return queue::ReadMembers(state.table, query); });
  }

  absl::StatusOr<storage::v1::TaskPage> GetEndedMember(const std::string& queue, const std::string& task_id) override {
    return ReadOfQueue("member", queue,
                       [&](const ViewedState& state) { return queue::ReadEndedMember(state.table, queue, task_id); });
  }

  absl::StatusOr<storage::v1::RevocationPage> FindRevocations(const storage::v1::RevocationQuery& query) override {
    return Dated(
        Read("revocations", [&](const ViewedState& state) { return queue::ReadRevocations(state.table, query); }));
  }

  absl::StatusOr<HolderPage> ListHolders(const std::string& from) override {
    return Read("holders",
                [&](const ViewedState& state) { return queue::ReadHolders(state.table, state.lease_index, from); });
  }

  absl::StatusOr<LeasePage> ListLeases(const std::string& queue, const std::string& from) override {
    auto page = Read("leases", [&](const ViewedState& state) { return queue::ReadLeases(state.table, queue, from); });
    if (page.ok()) page->cluster_time_us = ClusterTimeUs(page->cluster_time_us);
    return Dated(std::move(page));
  }

 private:
  std::shared_ptr<const Dates> dates() const { return wall_time_ == nullptr ? nullptr : wall_time_->dates(); }

  template <typename Page>
  absl::StatusOr<Page> Dated(absl::StatusOr<Page> page) const {
    if (const auto known = dates(); known != nullptr && page.ok()) known->Show(&*page);
    return page;
  }

  // Returns what the view returns.
  template <typename View, typename Page = std::invoke_result_t<View, ViewedState>>
  absl::StatusOr<Page> Read(const char* name, const View& view) {
    Page page{};
    absl::Status status = store_->Read({name}, [&](const ViewedState& state) { page = view(state); });
    if (!status.ok()) return status;
    return page;
  }

  // The same for a view that returns an empty optional if there is no such queue.
  template <typename View, typename Page = typename std::invoke_result_t<View, ViewedState>::value_type>
  absl::StatusOr<Page> ReadOfQueue(const char* name, const std::string& queue, const View& view) {
    std::optional<Page> page;
    absl::Status status = store_->Read({name, queue}, [&](const ViewedState& state) { page = view(state); });
    if (!status.ok()) return status;
    if (!page.has_value()) return absl::NotFoundError(absl::StrCat("no queue named \"", queue, "\""));
    return *std::move(page);
  }

  // As much as fits the budget.
  absl::StatusOr<storage::v1::TaskPage> ListSomeTasks(const storage::v1::TaskQuery& query) {
    return ReadOfQueue("tasks", query.queue(), [&](const ViewedState& state) {
      std::optional<storage::v1::TaskPage> page = queue::ReadTasks(state.table, query);
      if (page.has_value() && query.with_holds() && query.task_ids().empty()) {
        queue::AddHolds(state.table, state.lease_index, query.queue(), queue::kHoldersListedMax, &*page);
      }
      return page;
    });
  }

  api::QueueStatsPage StatsNow(QueuePage page) const {
    const int64_t now_us = ClusterTimeUs(page.applied.cluster_time_us);
    return ToStats(std::move(page), now_us, dates().get());
  }

  // This node's estimate of the current cluster time, but at least `at_least_us`, the time of the last entry.
  int64_t ClusterTimeUs(int64_t at_least_us) const { return std::max(at_least_us, now_us_()); }

  store::Store* const store_;
  const std::function<int64_t()> now_us_;
  const WallTime* const wall_time_;
};

}  // namespace

std::unique_ptr<StoreReads> StoreReads::Of(store::Store* store, std::function<int64_t()> now_us,
                                           const WallTime* wall_time) {
  return std::make_unique<ViewReads>(store, std::move(now_us), wall_time);
}

}  // namespace fila::node
