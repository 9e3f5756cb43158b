// AdminService.ListGroups. No index orders groups by size, because every enqueue and ack would have to update it. So
// the call counts all groups, a page at a time, and keeps the fullest.
#include <algorithm>
#include <memory>
#include <string>

#include "server/frontend/grpc/core/entry.h"
#include "server/frontend/grpc/core/read_call.h"
#include "server/frontend/shared/requests/admin_validation.h"
#include "server/frontend/shared/requests/queue_changes.h"
#include "server/frontend/shared/workers/wait_reasons.h"

namespace fila::api {
namespace {

class GroupCount {
 public:
  GroupCount(Backend* backend, const v1::ListGroupsRequest& plan, v1::ListGroupsResponse* response)
      : backend_(backend),
        plan_(plan),
        response_(response),
        next_(plan.group().empty() ? plan.page_token() : plan.group()) {}

  // A single group is on the page that starts at its name.
  bool has_more() const { return !next_.empty() && plan_.group().empty() && response_->next_page_token().empty(); }

  grpc::Status ReadPage() {
    const absl::StatusOr<storage::v1::GroupPage> page = backend_->reads().ListGroups(plan_.queue(), next_);
    if (!page.ok()) return ReadError(page.status(), plan_.queue());
    if (response_->index() == 0) response_->set_index(page->index());
    next_ = page->next();
    for (const storage::v1::GroupCounts& counts : page->groups()) {
      if (!Matches(counts)) continue;
      if (plan_.by_name() && response_->groups_size() == static_cast<int>(plan_.max_groups())) {
        response_->set_next_page_token(counts.group());
        break;
      }
      Add(counts);
    }
    if (plan_.by_name()) return grpc::Status::OK;
    auto& groups = *response_->mutable_groups();
    // Groups arrive by name, and equal ones stay in that order.
    std::stable_sort(groups.pointer_begin(), groups.pointer_end(),
                     [](const v1::GroupSummary* a, const v1::GroupSummary* b) { return a->tasks() > b->tasks(); });
    while (groups.size() > static_cast<int>(plan_.max_groups())) groups.RemoveLast();
    return grpc::Status::OK;
  }

 private:
  bool Matches(const storage::v1::GroupCounts& counts) const {
    if (!plan_.group().empty() && counts.group() != plan_.group()) return false;
    return !plan_.only_restricted() || counts.has_settings() || !counts.holds().empty();
  }

  void Add(const storage::v1::GroupCounts& counts) {
    if (!plan_.by_name()) response_->set_total_groups(response_->total_groups() + 1);
    v1::GroupSummary* group = response_->add_groups();
    group->set_group(counts.group());
    group->set_tasks(counts.tasks());
    group->set_ready(counts.ready());
    group->set_in_progress(counts.in_progress());
    if (counts.has_settings()) FillSettings(counts.settings(), group->mutable_settings());
    *group->mutable_waits_for() = WaitReasonsOf(counts, plan_.queue());
  }

  Backend* const backend_;
  const v1::ListGroupsRequest plan_;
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
