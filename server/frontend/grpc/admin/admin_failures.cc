// AdminService.ListFailures. The queues take turns, each with its newest tasks first. So a million old dead letters
// hide neither last night's, nor those of another queue.
#include <algorithm>
#include <deque>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/frontend/grpc/admin/cause_tally.h"
#include "server/frontend/grpc/core/entry.h"
#include "server/frontend/shared/requests/admin_validation.h"

namespace fila::api {
namespace {

constexpr size_t kFailingQueuesMax = 10'000;
constexpr size_t kQueuesPerFailureMax = 10;
// Short first turns let every queue's main causes into the tally, even if another queue has thousands.
constexpr uint32_t kFirstTurnTasks = 50;

class FailureCount {
 public:
  FailureCount(AllowedQueues queues, const v1::ListFailuresRequest& request, storage::v1::TaskQuery query,
               v1::ListFailuresResponse* response)
      : queues_(std::move(queues)),
        request_(request),
        query_(std::move(query)),
        response_(response),
        tasks_left_(request.max_tasks() == 0 ? kCountedTasksDefault : request.max_tasks()) {}

  bool Step() {
    if (queues_.has_more()) {
      for (const QueueStats& queue : queues_.Next()) AddTurnsOf(queue);
      return true;
    }
    // Each queue gets its first turn, however few tasks are left.
    if (turns_.empty() || (tasks_left_ == 0 && turns_.front().from != 0)) {
      Finish();
      return false;
    }
    TakeTurn();
    return true;
  }

 private:
  enum class Tasks : uint8_t { kDead, kRetries, kUnindexedRetries };
  struct Turn {
    uint32_t queue = 0;  // in `names_`
    Tasks tasks = Tasks::kDead;
    uint64_t from = 0;
  };

  void AddTurnsOf(const QueueStats& queue) {
    const bool may_retry = queue.retrying.value_or(queue.ready + queue.leased + queue.delayed) > 0;
    if (queue.dead == 0 && !may_retry) return;
    if (names_.size() == kFailingQueuesMax) return response_->set_queues_left_out(true);
    const auto number = static_cast<uint32_t>(names_.size());
    names_.push_back(queue.queue);
    if (may_retry) turns_.push_back({number, queue.retrying.has_value() ? Tasks::kRetries : Tasks::kUnindexedRetries});
    if (queue.dead > 0) turns_.push_back({number, Tasks::kDead});
  }

  // No index has the failed tasks of a group. Its counts spare the search of other groups' tasks where it has none.
  bool GroupMayHaveAny(const Turn& turn) {
    if (query_.group().empty()) return true;
    const storage::v1::GroupPage page = queues_.ListGroups(names_[turn.queue], query_.group());
    if (page.groups().empty() || page.groups(0).group() != query_.group()) return false;
    const storage::v1::GroupCounts& group = page.groups(0);
    return !group.has_dead() || (turn.tasks == Tasks::kDead ? group.dead() : group.retrying()) > 0;
  }

  void TakeTurn() {
    Turn turn = turns_.front();
    const uint32_t share = tasks_left_ / static_cast<uint32_t>(turns_.size());
    turns_.pop_front();
    if (turn.from == 0 && !GroupMayHaveAny(turn)) return;
    storage::v1::TaskQuery query = query_;
    query.set_queue(names_[turn.queue]);
    query.set_from(turn.from);
    query.set_max_tasks(std::clamp<uint32_t>(share, 1, turn.from == 0 ? kFirstTurnTasks : kPageSizeMax));
    query.set_newest_first(turn.tasks != Tasks::kUnindexedRetries);
    query.set_retrying(turn.tasks != Tasks::kDead);
    if (turn.tasks == Tasks::kDead) query.add_states(storage::v1::TASK_STATE_DEAD);
    const storage::v1::TaskPage page = queues_.ListTasks(query);
    for (const storage::v1::TaskDetails& task : page.tasks()) tally_.Add(turn.queue, task);
    tasks_left_ -= std::min(tasks_left_, std::max(page.looked_at(), 1U));
    turn.from = page.next();
    if (turn.from != 0) turns_.push_back(turn);
  }

  void Finish() {
    for (const CountedCause* counted : tally_.Largest(request_.max_causes())) Fill(*counted, response_->add_failures());
    response_->set_dead(tally_.total().dead);
    response_->set_retrying(tally_.total().retrying);
    std::set<uint32_t> unfinished;
    for (const Turn& turn : turns_) unfinished.insert(turn.queue);
    for (const uint32_t queue : unfinished) response_->add_incomplete_queues(names_[queue]);
    if (queues_.left_out()) response_->set_queues_left_out(true);
    response_->set_incomplete(!unfinished.empty() || response_->queues_left_out());
    response_->set_index(queues_.index());
  }

  void Fill(const CountedCause& counted, v1::Failure* failure) const {
    counted.Describe(failure);
    failure->set_dead(counted.counts.dead);
    failure->set_retrying(counted.counts.retrying);
    failure->set_example_queue(names_[counted.queue]);
    failure->set_total_queues(static_cast<uint32_t>(counted.queues.size()));
    std::vector<std::pair<uint32_t, FailedCounts>> sorted(counted.queues.begin(), counted.queues.end());
    std::ranges::stable_sort(sorted, std::greater<>(), [](const auto& queue) { return queue.second.tasks(); });
    if (!query_.has_cause()) sorted.resize(std::min(sorted.size(), kQueuesPerFailureMax));
    for (const auto& [queue, counts] : sorted) {
      v1::QueueFailures* part = failure->add_queues();
      part->set_queue(names_[queue]);
      part->set_dead(counts.dead);
      part->set_retrying(counts.retrying);
    }
  }

  AllowedQueues queues_;
  const v1::ListFailuresRequest& request_;
  const storage::v1::TaskQuery query_;
  v1::ListFailuresResponse* const response_;
  uint32_t tasks_left_;
  std::vector<std::string> names_;
  std::deque<Turn> turns_;
  CauseTally tally_;
};

}  // namespace

void AddFailureMethods(EntryService* service) {
  service->AcrossQueues<FailureCount, v1::ListFailuresRequest, storage::v1::TaskQuery, v1::ListFailuresResponse>(
      "ListFailures", &PlanListFailures);
}

}  // namespace fila::api
