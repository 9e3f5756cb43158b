// AdminService.ListGroups. No index orders groups by size, because every enqueue and ack would have to update it. So
// the call counts all groups, a page at a time, and keeps the fullest.
#include <algorithm>
#include <memory>
#include <utility>

#include "server/api/entry.h"
#include "server/api/read_call.h"
#include "server/requests/admin_validation.h"

namespace fila::api {
namespace {

class GroupCount {
 public:
  GroupCount(Backend* backend, const v1::ListGroupsRequest& plan, v1::ListGroupsResponse* response)
      : backend_(backend),
        queue_(plan.queue()),
        groups_max_(static_cast<int>(plan.max_groups())),
        response_(response) {}

  bool has_more() const { return !next_.empty(); }

  grpc::Status ReadPage() {
    absl::StatusOr<storage::v1::GroupPage> page = backend_->ListGroups(queue_, next_);
    if (!page.ok()) return ReadError(page.status(), queue_);
    if (next_.empty()) response_->set_index(page->index());
    next_ = page->next();
    response_->set_total_groups(response_->total_groups() + static_cast<uint64_t>(page->groups_size()));
    auto& groups = *response_->mutable_groups();
    for (storage::v1::GroupCounts& counts : *page->mutable_groups()) {
      v1::GroupSummary* group = groups.Add();
      group->set_group(std::move(*counts.mutable_group()));
      group->set_tasks(counts.tasks());
      group->set_ready(counts.ready());
      group->set_in_progress(counts.in_progress());
    }
    // Groups arrive by name, and equal ones stay in that order.
    std::stable_sort(groups.pointer_begin(), groups.pointer_end(),
                     [](const v1::GroupSummary* a, const v1::GroupSummary* b) { return a->tasks() > b->tasks(); });
    while (groups.size() > groups_max_) groups.RemoveLast();
    return grpc::Status::OK;
  }

 private:
  Backend* const backend_;
  const std::string queue_;
  const int groups_max_;
  v1::ListGroupsResponse* const response_;
  std::string next_;
};

grpc::ServerUnaryReactor* ListGroups(const Arrival& arrival, const v1::ListGroupsRequest&, v1::ListGroupsRequest&& plan,
                                     v1::ListGroupsResponse* response) {
  const auto count = std::make_shared<GroupCount>(arrival.env->backend, plan, response);
  return ReadCall::StartInPages(
      arrival, plan.consistency(), [count](std::string*) { return count->ReadPage(); },
      [count] { return count->has_more(); });
}

}  // namespace

void AddGroupMethods(EntryService* service) { service->Unary("ListGroups", &PlanListGroups, &ListGroups); }

}  // namespace fila::api
