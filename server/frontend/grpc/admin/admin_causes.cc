// AdminService.ListCauses. The rule for causes is no part of the replicated state, so the call counts the tasks,
// a page at a time.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "server/frontend/grpc/admin/cause_tally.h"
#include "server/frontend/grpc/core/entry.h"
#include "server/frontend/grpc/core/read_call.h"
#include "server/frontend/shared/requests/admin_validation.h"

namespace fila::api {
namespace {

class CauseCount {
 public:
  CauseCount(Backend* backend, const v1::ListCausesRequest& request, storage::v1::TaskQuery query,
             v1::ListCausesResponse* response)
      : backend_(backend),
        query_(std::move(query)),
        tasks_max_(request.max_tasks() == 0 ? kCountedTasksDefault : request.max_tasks()),
        causes_max_(request.max_causes()),
        response_(response) {}

  bool has_more() const { return query_.from() != 0 && response_->tasks() < tasks_max_; }

  grpc::Status ReadPage() {
    // The ids carry this time, so that no task ages into a cause, or out of it.
    if (query_.now_us() == 0 && (query_.min_age_us() != 0 || query_.max_age_us() != 0)) {
      const absl::StatusOr<QueueStatsPage> stats = backend_->reads().GetQueue(query_.queue());
      if (!stats.ok()) return ReadError(stats.status(), query_.queue());
      query_.set_now_us(stats->cluster_time_us);
    }
    query_.set_max_tasks(static_cast<uint32_t>(std::min<uint64_t>(kPageSizeMax, tasks_max_ - response_->tasks())));
    const absl::StatusOr<storage::v1::TaskPage> page = backend_->reads().ListTasks(query_);
    if (!page.ok()) return ReadError(page.status(), query_.queue());
    if (query_.from() == 0) {
      response_->set_index(page->index());
      until_us_ = page->applied_us();
    }
    query_.set_from(page->next());
    for (const storage::v1::TaskDetails& task : page->tasks()) Count(task);
    if (!has_more()) Finish();
    return grpc::Status::OK;
  }

 private:
  void Count(const storage::v1::TaskDetails& task) {
    // A newer dead letter could be behind the pages that were read, so all such are left out.
    if (!task.retrying() && task.failing_since_us() > until_us_) return;
    tally_.Add(0, task);
    response_->set_tasks(tally_.total().tasks());
  }

  void Finish() {
    response_->set_incomplete(query_.from() != 0);
    for (const CountedCause* counted : tally_.Largest(causes_max_)) {
      v1::Cause* cause = response_->add_causes();
      counted->Describe(cause);
      const CauseBounds bounds{counted->last_us, ConditionsOf(query_), query_.from(), query_.now_us()};
      cause->set_id(query_.retrying() ? cause->kind() : CauseId(counted->kind, bounds));
      cause->set_tasks(counted->counts.tasks());
    }
  }

  Backend* const backend_;
  storage::v1::TaskQuery query_;
  const uint32_t tasks_max_;
  const uint32_t causes_max_;
  v1::ListCausesResponse* const response_;
  int64_t until_us_ = 0;
  CauseTally tally_;
};

grpc::ServerUnaryReactor* ListCauses(const Arrival& arrival, const v1::ListCausesRequest& request,
                                     storage::v1::TaskQuery&& query, v1::ListCausesResponse* response) {
  const auto count = std::make_shared<CauseCount>(arrival.env->backend, request, std::move(query), response);
  return ReadCall::StartInPages(
      arrival, request.consistency(), [count](std::string*) { return count->ReadPage(); },
      [count] { return count->has_more(); });
}

}  // namespace

void AddCauseMethods(EntryService* service) { service->Unary("ListCauses", &PlanListCauses, &ListCauses); }

}  // namespace fila::api
