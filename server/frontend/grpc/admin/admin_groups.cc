// AdminService.ListGroups. No index orders groups by size, because every enqueue and ack would have to update it. So
// the call counts all groups, a page at a time, and keeps the fullest. Across queues, it reads one queue at a time.
#include <algorithm>
#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "server/frontend/grpc/core/entry.h"
#include "server/frontend/grpc/core/read_call.h"
#include "server/frontend/shared/requests/admin_validation.h"
#include "server/frontend/shared/requests/queue_changes.h"
#include "server/frontend/shared/workers/wait_reasons.h"

namespace fila::api {
namespace {

// Builds the response from pages of groups.
class GroupList {
 public:
  GroupList(v1::ListGroupsRequest plan, v1::ListGroupsResponse* response)
      : plan_(std::move(plan)), response_(response) {}

  const v1::ListGroupsRequest& plan() const { return plan_; }
  bool full() const { return !response_->next_page_token().empty(); }

  void Take(const std::string& queue, const storage::v1::GroupPage& page) {
    if (response_->index() == 0) response_->set_index(page.index());
    for (const storage::v1::GroupCounts& counts : page.groups()) {
      if (!Matches(counts)) continue;
      if (plan_.by_name() && response_->groups_size() == static_cast<int>(plan_.max_groups())) {
        return response_->set_next_page_token(plan_.all_queues() ? queue : counts.group());
      }
      Add(queue, counts);
    }
    if (plan_.by_name()) return;
    auto& groups = *response_->mutable_groups();
    // Groups arrive by name, and equal ones stay in that order.
    std::stable_sort(groups.pointer_begin(), groups.pointer_end(),
                     [this](const v1::GroupSummary* a, const v1::GroupSummary* b) { return SizeOf(*a) > SizeOf(*b); });
    while (groups.size() > static_cast<int>(plan_.max_groups())) groups.RemoveLast();
  }

 private:
  bool Matches(const storage::v1::GroupCounts& counts) const {
    if (!plan_.group().empty() && counts.group() != plan_.group()) return false;
    // Until an upgrade has counted them, any task may have failed. An empty list would say that none has.
    const uint64_t failed = counts.has_retrying() ? counts.retrying() + counts.dead() : counts.tasks();
    if (plan_.only_failing() && failed == 0) return false;
    return !plan_.only_restricted() || counts.has_settings() || !counts.holds().empty();
  }

  uint64_t SizeOf(const v1::GroupSummary& group) const {
    return plan_.only_failing() ? group.retrying() + group.dead() : group.tasks();
  }

  void Add(const std::string& queue, const storage::v1::GroupCounts& counts) {
    if (!plan_.by_name()) response_->set_total_groups(response_->total_groups() + 1);
    v1::GroupSummary* group = response_->add_groups();
    group->set_queue(queue);
    group->set_group(counts.group());
    group->set_tasks(counts.tasks());
    group->set_ready(counts.ready());
    group->set_in_progress(counts.in_progress());
    if (counts.has_retrying()) group->set_retrying(counts.retrying());
    if (counts.has_dead()) group->set_dead(counts.dead());
    if (counts.has_settings()) FillSettings(counts.settings(), group->mutable_settings());
    *group->mutable_waits_for() = WaitReasonsOf(counts, queue);
  }

  const v1::ListGroupsRequest plan_;
  v1::ListGroupsResponse* const response_;
};

class GroupsOfQueue {
 public:
  GroupsOfQueue(Backend* backend, const v1::ListGroupsRequest& plan, v1::ListGroupsResponse* response)
      : backend_(backend), list_(plan, response), next_(plan.group().empty() ? plan.page_token() : plan.group()) {}

  // A single group is on the page that starts at its name.
  bool has_more() const { return !next_.empty() && list_.plan().group().empty() && !list_.full(); }

  grpc::Status ReadPage() {
    const std::string& queue = list_.plan().queue();
    const absl::StatusOr<storage::v1::GroupPage> page = backend_->reads().ListGroups(queue, next_);
    if (!page.ok()) return ReadError(page.status(), queue);
    next_ = page->next();
    list_.Take(queue, *page);
    return grpc::Status::OK;
  }

 private:
  Backend* const backend_;
  GroupList list_;
  std::string next_;
};

class GroupInAllQueues {
 public:
  GroupInAllQueues(AllowedQueues queues, const v1::ListGroupsRequest&, v1::ListGroupsRequest plan,
                   v1::ListGroupsResponse* response)
      : queues_(std::move(queues)), list_(std::move(plan), response), response_(response) {}

  bool Step() {
    if (unread_.empty()) {
      FindQueues();
    } else {
      list_.Take(unread_.front(), queues_.ListGroups(unread_.front(), list_.plan().group()));
      unread_.pop_front();
    }
    return !list_.full() && (!unread_.empty() || queues_.has_more());
  }

 private:
  void FindQueues() {
    for (QueueStats& queue : queues_.Next()) {
      if (queue.queue >= list_.plan().page_token()) unread_.push_back(std::move(queue.queue));
    }
    response_->set_index(queues_.index());
  }

  AllowedQueues queues_;
  GroupList list_;
  v1::ListGroupsResponse* const response_;
  std::deque<std::string> unread_;
};

grpc::ServerUnaryReactor* ListGroups(const Arrival& arrival, const v1::ListGroupsRequest&, v1::ListGroupsRequest&& plan,
                                     v1::ListGroupsResponse* response) {
  const auto count = std::make_shared<GroupsOfQueue>(arrival.env->backend, plan, response);
  return ReadCall::StartInPages(
      arrival, plan.consistency(), [count](std::string*) { return count->ReadPage(); },
      [count] { return count->has_more(); });
}

}  // namespace

void AddGroupMethods(EntryService* service) {
  service->InOneOrAllQueues<GroupInAllQueues>("ListGroups", &PlanListGroups, &ListGroups);
}

}  // namespace fila::api
