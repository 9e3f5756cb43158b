// AdminService.ListCauses. The rule for causes is no part of the replicated state, so the call counts the dead letters,
// a page at a time.
#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/proto_time.h"
#include "server/api/entry.h"
#include "server/api/read_call.h"
#include "server/requests/admin_validation.h"
#include "server/requests/replies.h"

namespace fila::api {
namespace {

constexpr uint32_t kCountedTasksDefault = 100'000;
// Bounds the memory of a call if no two reasons are alike. Further causes are not listed.
constexpr size_t kCountedCausesMax = 5000;

class CauseCount {
 public:
  CauseCount(Backend* backend, const v1::ListCausesRequest& request, storage::v1::TaskQuery query,
             v1::ListCausesResponse* response)
      : backend_(backend),
        query_(std::move(query)),
        tasks_max_(request.max_tasks() == 0 ? kCountedTasksDefault : request.max_tasks()),
        causes_max_(request.max_causes() == 0 ? kPageSizeDefault : request.max_causes()),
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
  struct Counted {
    uint64_t tasks = 0;
    int64_t first_us = 0;
    int64_t last_us = 0;
    std::string pattern;
    std::string task_id;
    std::string reason;
  };

  void Count(const storage::v1::TaskDetails& task) {
    const auto& last = task.attempts().empty() ? storage::v1::AttemptDetails::default_instance() : task.attempts(0);
    if (last.ended_us() > until_us_) return;  // it could be behind the pages that were read, so all such are left out
    response_->set_tasks(response_->tasks() + 1);
    if (causes_.size() == kCountedCausesMax && !causes_.contains(task.cause().kind())) return;
    Counted& cause = causes_[task.cause().kind()];
    if (cause.tasks++ == 0 || last.ended_us() < cause.first_us) cause.first_us = last.ended_us();
    if (last.ended_us() < cause.last_us) return;
    cause.last_us = last.ended_us();
    cause.task_id = task.task_id();
    cause.reason = ReasonOf(last);
    cause.pattern = task.cause().pattern().empty() ? cause.reason : task.cause().pattern();
  }

  void Finish() {
    std::vector<std::pair<uint64_t, Counted>> sorted(causes_.begin(), causes_.end());
    std::ranges::stable_sort(sorted, std::greater<>(), [](const auto& cause) { return cause.second.tasks; });
    sorted.resize(std::min<size_t>(sorted.size(), causes_max_));
    response_->set_incomplete(query_.from() != 0);
    for (const auto& [kind, counted] : sorted) {
      v1::Cause* cause = response_->add_causes();
      cause->set_id(CauseId(kind, {counted.last_us, ConditionsOf(query_), query_.from(), query_.now_us()}));
      cause->set_kind(CauseId(kind));
      cause->set_pattern(counted.pattern);
      cause->set_tasks(counted.tasks);
      *cause->mutable_first_time() = ToProto(absl::FromUnixMicros(counted.first_us));
      *cause->mutable_last_time() = ToProto(absl::FromUnixMicros(counted.last_us));
      cause->set_example_task_id(counted.task_id);
      cause->set_example_reason(counted.reason);
    }
  }

  Backend* const backend_;
  storage::v1::TaskQuery query_;
  const uint32_t tasks_max_;
  const uint32_t causes_max_;
  v1::ListCausesResponse* const response_;
  int64_t until_us_ = 0;
  std::map<uint64_t, Counted> causes_;  // by kind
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
