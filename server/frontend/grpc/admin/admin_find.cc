// AdminService.FindTask. Ids are stored per queue, so it asks each one.
#include <string>
#include <utility>

#include "server/frontend/grpc/core/entry.h"
#include "server/frontend/shared/requests/admin_validation.h"
#include "server/frontend/shared/requests/replies.h"

namespace fila::api {
namespace {

constexpr int kFoundTasksMax = 100;

class TaskSearch {
 public:
  TaskSearch(AllowedQueues queues, const v1::FindTaskRequest&, std::string task_id, v1::FindTaskResponse* response)
      : queues_(std::move(queues)), task_id_(std::move(task_id)), response_(response) {}

  bool Step() {
    bool full = false;
    for (const QueueStats& queue : queues_.Next()) {
      const storage::v1::TaskPage page = queues_.FindTask(queue, task_id_);
      if (page.tasks().empty()) continue;
      full = response_->tasks_size() == kFoundTasksMax;
      if (full) break;
      FillTask(queue.queue, page.tasks(0), page.cluster_time_us(), response_->add_tasks());
    }
    response_->set_incomplete(full || queues_.left_out());
    response_->set_index(queues_.index());
    return !full && queues_.has_more();
  }

 private:
  AllowedQueues queues_;
  const std::string task_id_;
  v1::FindTaskResponse* const response_;
};

}  // namespace

void AddFindMethods(EntryService* service) {
  service->AcrossQueues<TaskSearch, v1::FindTaskRequest, std::string, v1::FindTaskResponse>(
      "FindTask", [](const auto& request, const ApiSettings&, std::string* id) { return CheckFindTask(request, id); });
}

}  // namespace fila::api
