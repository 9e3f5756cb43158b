#include "server/queue/views/history_views.h"

#include <algorithm>
#include <functional>
#include <set>
#include <string>

#include "server/queue/rows/kept_row.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/rows/meter.h"
#include "server/queue/views/task_details.h"
#include "server/queue/views/views.h"

namespace fila::queue {
namespace {

// What ReadContent takes for no headers and no payload.
constexpr std::string_view kNoContent("\0", 1);

class HistoryReader {
 public:
  HistoryReader(const Table& table, const QueueRow& queue, const storage::v1::TaskQuery& query)
      : page_(StartPage(table, queue)),
        table_(table),
        queue_(queue.number),
        query_(query),
        ids_(query.task_ids().begin(), query.task_ids().end()),
        from_us_(query.history().from_us()),
        below_(queue.history.oldest - 1),
        top_(query.from() == 0 ? queue.history.newest : std::min(query.from(), queue.history.newest)) {
    const int64_t now_us = std::max(query.now_us(), page_.cluster_time_us());
    if (query.max_age_us() != 0) from_us_ = std::max(from_us_, now_us - query.max_age_us());
    if (const uint64_t number = query.history().number(); number != 0) {
      below_ = std::max(below_, number - 1);
      top_ = std::min(top_, number);
    }
    if (query.history().before_us() != 0) SkipFrom(query.history().before_us());
    if (query.min_age_us() != 0) SkipFrom(now_us - query.min_age_us() + 1);
    table_.Reset();
  }

  storage::v1::TaskPage Read() && {
    if (top_ <= below_) return std::move(page_);
    if (!ids_.empty() || !query_.group().empty()) {
      ReadIndexed();
    } else {
      Scan(top_, [this](uint64_t number, std::string_view row) { return Offer(number, row); });
    }
    return std::move(page_);
  }

 private:
  // Visits the tasks from this number down.
  void Scan(uint64_t top, const std::function<bool(uint64_t number, std::string_view row)>& visit) const {
    std::string from;
    std::string to;
    table_.Scan(KeptKey(queue_, top, &from), KeptKey(queue_, below_, &to),
                [&visit](auto key, auto value) { return visit(KeptNumberOf(key), value); });
  }

  // Leaves out the tasks that ended at this time or later. Numbers rise with time, so this is a binary search.
  void SkipFrom(int64_t time_us) {
    for (uint64_t low = below_; low < top_;) {
      const uint64_t middle = low + (top_ - low + 1) / 2;
      uint64_t too_new = 0;
      Scan(middle, [&](uint64_t number, std::string_view row) {
        if (DecodeKept(row).ended_us >= time_us) too_new = number;
        return false;
      });
      if (too_new == 0) {
        low = middle;
      } else {
        top_ = too_new - 1;
      }
    }
  }

  void ReadIndexed() {
    std::set<uint64_t, std::greater<>> numbers;
    uint64_t rest = 0;  // from this number down, some were left out
    const auto find = [&](KeptBy by, std::string_view name, size_t numbers_max) {
      std::string to;
      KeptIndexKey(queue_, by, name, below_, &to);
      table_.Scan(KeptIndexKey(queue_, by, name, top_, &key_), to, [&](auto key, auto) {
        if (numbers_max-- == 0) rest = std::max(rest, KeptNumberOf(key));
        if (KeptNumberOf(key) > rest) numbers.insert(KeptNumberOf(key));
        return KeptNumberOf(key) > rest;
      });
    };
    if (ids_.empty()) find(KeptBy::kGroup, query_.group(), kTasksReadMax);
    for (const std::string_view id : ids_) find(KeptBy::kId, id, std::max<size_t>(kTasksReadMax / ids_.size(), 4));
    std::string row;
    for (const uint64_t number : numbers) {
      if (number <= rest) break;
      if (table_.Get(KeptKey(queue_, number, &key_), &row) && !Offer(number, row)) return;
    }
    page_.set_next(rest);
  }

  // Adds the task if it is wanted. Returns false if the page ends before it.
  bool Offer(uint64_t number, std::string_view row) {
    const KeptRow kept = DecodeKept(row);
    if (kept.ended_us < from_us_) return false;
    const bool full = static_cast<uint32_t>(page_.tasks_size()) >= query_.max_tasks() || offered_ == kTasksReadMax ||
                      table_.work().bytes >= kContentBytesMax;
    if (offered_++ != 0 && full) {
      page_.set_next(number);
      return false;
    }
    const TaskRow task = DecodeTask(kept.task);
    if (!Matches(kept, task)) return true;
    std::string_view content = kept.content_lost ? kNoContent : kept.content;
    if (NeedsContent(query_)) {
      if (task.apart) content = FindContent(table_, queue_, task, &key_, &content_);
      if (!HasHeaders(query_, content)) return true;
    }
    storage::v1::TaskDetails* details = page_.add_tasks();
    Fill(number, kept, task, details);
    FillContent(content, query_, details);
    return true;
  }

  bool Matches(const KeptRow& kept, const TaskRow& task) const {
    return Wants(query_, StateOf(task)) && (ids_.empty() || ids_.contains(kept.task_id)) &&
           (query_.group().empty() || kept.group == query_.group()) &&
           (!query_.has_priority() || kept.priority == query_.priority()) &&
           (query_.worker_id().empty() || task.worker_id == query_.worker_id());
  }

  void Fill(uint64_t number, const KeptRow& kept, const TaskRow& task, storage::v1::TaskDetails* details) const {
    FillTask(table_, kept.task_id, task, details);
    details->set_priority(kept.priority);
    details->set_group(kept.group.data(), kept.group.size());
    details->set_worker_id(task.worker_id.data(), task.worker_id.size());
    details->set_replaced_by(task.replaced_by.data(), task.replaced_by.size());
    storage::v1::KeptDetails* end = details->mutable_kept();
    end->set_number(number);
    end->set_ended_us(kept.ended_us);
    end->set_leased_us(kept.leased_us);
    end->set_end(kept.end);
    end->set_content_lost(kept.content_lost);
    const bool whole = query_.history().whole();
    if (whole) FillResult(task, details);
    if (!kept.has_attempts) return;
    FillAttempts(table_, {queue_, task.sequence}, whole ? Attempts::kAllWithTraces : Attempts::kLast, details);
  }

  storage::v1::TaskPage page_;
  Meter table_;
  const uint32_t queue_;
  const storage::v1::TaskQuery& query_;
  const std::set<std::string_view> ids_;
  int64_t from_us_;
  uint64_t below_;  // the numbers that can match are above this one...
  uint64_t top_;    // ...and up to this one
  size_t offered_ = 0;
  std::string key_;
  std::string content_;
};

}  // namespace

storage::v1::TaskPage ReadHistory(const Table& table, const QueueRow& queue, const storage::v1::TaskQuery& query) {
  return HistoryReader(table, queue, query).Read();
}

}  // namespace fila::queue
