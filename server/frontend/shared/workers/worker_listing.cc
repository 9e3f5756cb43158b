#include "server/frontend/shared/workers/worker_listing.h"

#include <algorithm>
#include <unordered_map>
#include <utility>

#include "absl/strings/escaping.h"
#include "common/proto/proto_time.h"
#include "server/frontend/shared/requests/admin_validation.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/replies.h"

namespace fila::api {
namespace {

// One call reads this many pages of leases. With more leases than these have, some workers show fewer tasks.
constexpr int kLeasePagesMax = 50;
// More than a HeldTask takes with the longest names and note.
constexpr size_t kHeldTaskBytesMax = 550;
// A page ends once it may have this size, so that one more worker still fits into an answer.
constexpr size_t kWorkerPageBytes = kAnswerBytesMax - (size_t{128} << 10);

int TasksToShow(const v1::WorkerSummary& worker) {
  return static_cast<int>(std::min<uint64_t>(worker.leased(), kHeldTasksShownMax));
}

void FillWorker(const Roster::Seats& seats, const std::string& only_queue, v1::WorkerSummary* worker) {
  peer::v1::Sighting seen;
  for (const auto& [queue, seat] : seats) {
    if (!only_queue.empty() && queue != only_queue) continue;
    worker->set_worker_id(seat.seen.worker_id());
    if (worker->queues_size() < kWorkerQueuesShownMax) worker->add_queues(queue);
    worker->set_leased(worker->leased() + seat.leased);
    MergeSighting(seat.seen, &seen);
  }
  worker->set_host(seen.host());
  worker->set_library(seen.library().empty() ? seen.user_agent() : seen.library());
  worker->set_address(seen.address());
  worker->set_waiting(seen.presence() == peer::v1::PRESENCE_WAITING);
  if (seen.presence() == peer::v1::PRESENCE_UNSPECIFIED) return;
  *worker->mutable_last_heard() = ToProto(absl::Microseconds(seen.silent_us()));
}

void AddHeldTask(const HeldLease& lease, int64_t now_us, v1::WorkerSummary* worker) {
  const auto is_same = [&](const v1::HeldTask& task) {
    return task.task_id() == lease.task_id && task.queue() == lease.queue;
  };
  if (std::ranges::any_of(worker->tasks(), is_same)) return;
  v1::HeldTask* task = worker->add_tasks();
  task->set_queue(lease.queue);
  task->set_task_id(lease.task_id);
  task->set_attempt(lease.attempt);
  *task->mutable_held_for() = ToProto(absl::Microseconds(std::max<int64_t>(now_us - lease.leased_us, 0)));
  if (lease.progress.has_value()) FillProgress(*lease.progress, task->mutable_progress());
}

}  // namespace

Refusal PlanListWorkers(const v1::ListWorkersRequest& request, const ApiSettings&, WorkerQuery* query) {
  if (Refusal refusal = CheckQueue(request.queue())) return refusal;
  if (Refusal refusal = CheckPageSize(request.page_size())) return refusal;
  if (!absl::WebSafeBase64Unescape(request.page_token(), &query->from)) return BadPageToken("page_token");
  query->queue = request.queue();
  if (request.page_size() != 0) query->page_size = request.page_size();
  return std::nullopt;
}

std::vector<std::string> FillWorkers(const Roster& roster, const WorkerQuery& query,
                                     v1::ListWorkersResponse* response) {
  std::vector<std::string> keys;
  size_t bytes = 0;
  for (const auto& [key, seats] : roster.workers()) {
    if (!query.queue.empty() && !seats.contains(query.queue)) continue;
    response->set_total_workers(response->total_workers() + 1);
    if (key < query.from || !response->next_page_token().empty()) continue;
    if (keys.size() == query.page_size || bytes >= kWorkerPageBytes) {
      response->set_next_page_token(absl::WebSafeBase64Escape(key));
      continue;
    }
    keys.push_back(key);
    v1::WorkerSummary* worker = response->add_workers();
    FillWorker(seats, query.queue, worker);
    bytes += worker->ByteSizeLong() + static_cast<size_t>(TasksToShow(*worker)) * kHeldTaskBytesMax;
  }
  response->mutable_missing_nodes()->Assign(roster.missing_nodes.begin(), roster.missing_nodes.end());
  return keys;
}

absl::Status FillHeldTasks(Backend* backend, const Roster& roster, const WorkerQuery& query,
                           const std::vector<std::string>& keys, v1::ListWorkersResponse* response) {
  std::unordered_map<std::string, v1::WorkerSummary*> lacking;
  for (int i = 0; i < response->workers_size(); ++i) {
    if (response->workers(i).leased() > 0) lacking[keys[static_cast<size_t>(i)]] = response->mutable_workers(i);
  }
  std::string from;
  for (int pages = 0; pages < kLeasePagesMax && !lacking.empty(); ++pages) {
    absl::StatusOr<LeasePage> page = backend->reads().ListLeases(query.queue, from);
    if (!page.ok()) return page.status();
    for (const HeldLease& lease : page->leases) {
      const auto holder = lacking.find(roster.KeyOfHolder(lease.queue, lease.worker_id));
      if (holder == lacking.end()) continue;
      AddHeldTask(lease, page->cluster_time_us, holder->second);
      if (holder->second->tasks_size() == TasksToShow(*holder->second)) lacking.erase(holder);
    }
    from = std::move(page->next);
    if (from.empty()) break;
  }
  return absl::OkStatus();
}

}  // namespace fila::api
