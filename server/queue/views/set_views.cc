#include "server/queue/views/set_views.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "common/text/follow_up_id.h"
#include "server/common/tasks/set_states.h"
#include "server/queue/rows/meter.h"
#include "server/queue/rows/sets/set_rows.h"
#include "server/queue/views/views.h"

namespace fila::queue {
namespace {

// With one more result, an answer still fits gRPC's default limit.
constexpr Work kMemberPageBudget = {.rows = kBudget.rows / 2, .bytes = uint64_t{2} << 20};
constexpr size_t kMembersOfViewScan = 128;

// Goes through a set's members, depth first.
class MemberWalk {
 public:
  MemberWalk(const Table& table, const storage::v1::MemberQuery& query, storage::v1::MemberPage* page)
      : meter_(table), query_(query), page_(page), path_{query.from(0)} {}

  // `from`: where to go on in this set, and in the sets below. Returns false once the page is full.
  bool Visit(uint64_t set, std::span<const uint64_t> from) {
    for (uint64_t next = from.empty() ? 0 : from.front();;) {
      std::vector<storage::v1::FoundMember> members = FindMembers(meter_, set, next, kMembersOfViewScan);
      for (storage::v1::FoundMember& member : members) {
        next = member.number() + 1;
        const bool is_begun = from.size() > 1 && member.number() == from.front();
        path_.push_back(member.number());
        if (!VisitMember(std::move(member), is_begun ? from.subspan(1) : std::span<const uint64_t>())) return false;
        path_.pop_back();
      }
      if (members.size() < kMembersOfViewScan) return true;
    }
  }

 private:
  // With `below`, an earlier page has had the member itself.
  bool VisitMember(storage::v1::FoundMember member, std::span<const uint64_t> below) {
    const bool is_full = std::cmp_greater_equal(page_->members_size(), query_.max_members()) ||
                         (has_moved_ && meter_.work().Reaches(kMemberPageBudget));
    if (is_full && below.empty()) {
      page_->mutable_next()->Add(path_.begin(), path_.end());
      return false;
    }
    const uint64_t number = member.number();
    const bool is_set = !member.membership().inner_set().empty();
    if (below.empty()) Add(std::move(member));
    if (!is_set || !query_.with_inner_sets() || std::ssize(path_) > kInnerSetLevelsMax + 1) return true;
    return FindSetName(meter_, number).empty() || Visit(number, below);
  }

  void Add(storage::v1::FoundMember member) {
    has_moved_ = true;
    const storage::v1::MemberState state = member.membership().task().state();
    if (!query_.states().empty() && std::ranges::count(query_.states(), state) == 0) return;
    storage::v1::MemberRecord record;
    if (query_.with_results() && state == storage::v1::MEMBER_STATE_DONE &&
        FindMemberRecord(meter_, member.number(), &record)) {
      member.set_result(std::move(*record.mutable_result()));
      member.set_result_problem(record.result_problem());
    }
    *page_->add_members() = std::move(member);
  }

  const Meter meter_;
  const storage::v1::MemberQuery& query_;
  storage::v1::MemberPage* const page_;
  std::vector<uint64_t> path_;  // as MemberQuery.from
  bool has_moved_ = false;      // beyond where the page began
};

}  // namespace

storage::v1::SetPage ReadSet(const Table& table, std::string_view name) {
  storage::v1::SetPage page;
  page.set_index(ReadApplied(table).index);
  storage::v1::SetState set;
  const uint64_t number = SetNumberIn(name);
  const bool known = number == 0 ? FindSet(table, name, &set) || FindSet(table, TombstoneName(name), &set)
                                 : FindSet(table, number, &set) && set.task_id().starts_with(name);
  if (known) *page.add_sets() = std::move(set);
  return page;
}

storage::v1::MemberPage ReadMembers(const Table& table, const storage::v1::MemberQuery& query) {
  storage::v1::MemberPage page;
  page.set_index(ReadApplied(table).index);
  page.set_set_gone(FindSetName(table, query.from(0)).empty());
  const std::vector<uint64_t> from(query.from().begin() + 1, query.from().end());
  if (!page.set_gone()) MemberWalk(table, query, &page).Visit(query.from(0), from);
  return page;
}

std::optional<storage::v1::TaskPage> ReadEndedMember(const Table& table, std::string_view queue,
                                                     std::string_view task_id) {
  const std::optional<QueueRow> of = FindQueue(table, queue);
  if (!of.has_value()) return std::nullopt;
  storage::v1::TaskPage page;
  storage::v1::MemberRecord record;
  if (!FindMemberRecord(table, FindEndedMember(table, of->number, task_id), &record)) return page;
  storage::v1::TaskDetails* task = page.add_tasks();
  task->set_task_id(record.task().task_id());
  const bool is_done = record.task().state() == storage::v1::MEMBER_STATE_DONE;
  task->set_state(is_done ? storage::v1::TASK_STATE_ENDED : storage::v1::TASK_STATE_CANCELLED);
  task->set_result(std::move(*record.mutable_result()));
  task->set_result_problem(record.result_problem());
  return page;
}

}  // namespace fila::queue
