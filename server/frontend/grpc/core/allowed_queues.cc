#include "server/frontend/grpc/core/allowed_queues.h"

#include "absl/strings/cord.h"
#include "server/common/logged_view.h"
#include "server/frontend/grpc/core/find_task.h"

namespace fila::api {
namespace {

constexpr uint32_t kQueuesPerStep = 250;
constexpr size_t kSearchedQueuesMax = 100'000;

}  // namespace

std::vector<QueueStats> AllowedQueues::Next() {
  absl::StatusOr<QueueStatsPage> page = backend_->reads().ListQueueCounts(from_, kQueuesPerStep);
  from_ = page.ok() ? page->next : std::string(page.status().GetPayload(kQueueAfterUnreadable).value_or(absl::Cord()));
  seen_ += page.ok() ? page->queues.size() : 1;
  has_more_ = !from_.empty() && seen_ < kSearchedQueuesMax;
  left_out_ = left_out_ || (!from_.empty() && !has_more_);
  if (!page.ok()) {
    NoteFailure(page.status());
    return {};
  }
  if (index_ == 0) index_ = page->index;
  std::erase_if(page->queues, [this](const QueueStats& queue) { return permit_.Check(queue.queue).has_value(); });
  return std::move(page->queues);
}

storage::v1::TaskPage AllowedQueues::ListTasks(const storage::v1::TaskQuery& query) {
  if (permit_.Check(query.queue()).has_value()) return {};
  return OrNothing(backend_->reads().ListTasks(query));
}

storage::v1::TaskPage AllowedQueues::FindTask(const QueueStats& queue, const std::string& task_id) {
  if (permit_.Check(queue.queue).has_value()) return {};
  if (queue.kept == 0) return OrNothing(backend_->reads().GetTask(queue.queue, task_id));
  return OrNothing(FindEvenKept(backend_, {.queue = queue.queue, .task_id = task_id}));
}

storage::v1::GroupPage AllowedQueues::ListGroups(const std::string& queue, const std::string& from) {
  if (permit_.Check(queue).has_value()) return {};
  return OrNothing(backend_->reads().ListGroups(queue, from));
}

void AllowedQueues::NoteFailure(const absl::Status& failure) {
  left_out_ = true;
  if (!failure.GetPayload(kUnreadableQueue).has_value()) store_failure_->Update(failure);
}

}  // namespace fila::api
