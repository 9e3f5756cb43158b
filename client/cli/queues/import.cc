// `fila task import`: adds the tasks that `fila task list --json --payload` has saved.
#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <deque>
#include <fstream>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/cli/base/interruptible_input.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/base/progress.h"
#include "client/cli/base/stop_signals.h"
#include "client/cli/queues/due_order.h"
#include "client/cli/queues/eager_sender.h"
#include "client/cli/queues/json_objects.h"
#include "client/cli/queues/saved_task.h"
#include "client/cli/queues/task.h"
#include "client/cpp/base/call_ids.h"
#include "client/cpp/base/failure.h"
#include "client/cpp/base/warning_log.h"
#include "common/proto/proto_time.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

using Clock = std::chrono::steady_clock;

struct ImportSettings {
  std::string file;
  std::string queue;  // empty: each task's own
  bool include_dead = false;
  bool keep_replace_keys = false;
  std::string resume;  // the request id of an import that has stopped
};

constexpr size_t kBatchTasksMax = 1000;
constexpr size_t kBatchBytes = size_t{256} << 10;  // a batch ends with the task that reaches this
// How far DueOrder may postpone a task outside a FIFO group, where being on time matters more than the order.
constexpr absl::Duration kShiftMax = absl::Seconds(1);
constexpr size_t kDueOrdersMax = 100'000;
constexpr size_t kAsideBytesMax = size_t{64} << 20;  // beyond this, the import waits for the full groups
constexpr Clock::duration kRoundPause = std::chrono::milliseconds(500);  // what a full group asks for

// A line of the summary.
struct Count {
  const char* key;  // in JSON
  const char* label;
  const char* advice = "";
};
constexpr Count kAdded{"added", "added"};
constexpr Count kWithoutSet{"added_without_set", "  without their set", " (it is not open here)"};
constexpr Count kWithoutKey{"added_without_replace_key", "  without their replace key"};
constexpr Count kWithoutWait{"added_without_wait", "  without their retry delay or snooze",
                             " (to keep FIFO groups in order)"};
constexpr Count kAlreadyThere{"already_there", "already there"};
constexpr Count kAlreadyEnded{"already_ended", "already ended here"};
constexpr Count kAlreadyDead{"already_dead", "already dead here", " (fila dlq redrive runs them again)"};
constexpr Count kDead{"skipped_dead", "skipped, dead", " (--include-dead runs them again)"};
constexpr Count kExpired{"skipped_expired", "skipped, expired", " (--include-dead runs them anyway)"};
constexpr Count kExpiring{"skipped_expiring", "skipped, due after their expiry", " (--include-dead runs them anyway)"};
constexpr Count kEnded{"skipped_ended", "skipped, done or cancelled"};
constexpr Count kConflicts{"conflicts", "not added, id taken", " (change their task_id in the file to add them)"};
constexpr std::array kSummary = {&kAdded,        &kWithoutSet,   &kWithoutKey,  &kWithoutWait,
                                 &kAlreadyThere, &kAlreadyEnded, &kAlreadyDead, &kDead,
                                 &kExpired,      &kExpiring,     &kEnded,       &kConflicts};

// A task that was read and is not counted yet.
struct Pending {
  SavedTask saved;
  uint64_t line = 0;
  uint64_t number = 0;                          // in the input, from 1
  absl::Time due = absl::InfinitePast();        // in its new queue
  absl::Duration shift = absl::ZeroDuration();  // what DueOrder adds to that
  std::string fifo_group = {};
  const Count* skipped = nullptr;
  bool without_set = false;
  bool without_wait = false;
  bool expires_first = false;  // before it is due, so it can only run without its ttl
};

// The tasks of full groups. They wait here, in their order, so that other groups need not wait for them.
class Aside {
 public:
  using Name = std::pair<std::string, std::string>;  // in a queue
  struct Group {
    std::map<uint64_t, Pending> tasks;            // by number
    absl::Status refusal;                         // the last one
    std::optional<Clock::time_point> full_since;  // the first retry of those that have added nothing
  };

  explicit Aside(const ImportSettings& settings) : settings_(settings) {}

  // A group stays, even without tasks, until it is removed.
  Group& Add(const Name& group) { return groups_[group]; }
  void Remove(const Name& group) { groups_.erase(group); }
  // Takes the task if it must not pass one that is here.
  bool Keeps(Pending& pending) {
    if (groups_.empty()) return false;
    const Name group(pending.saved.queue, pending.saved.task.group());
    const Name key = KeyOf(pending);
    if (!groups_.contains(group) && !keys_.contains(key)) return false;
    if (!key.second.empty()) keys_[key].insert(pending.number);
    bytes_ += BytesOf(pending);
    groups_[group].tasks.emplace(pending.number, std::move(pending));
    return true;
  }
  // A batch of the group's first tasks. It ends before one that waits for another group's task with its key.
  std::deque<Pending> Take(Group& group, size_t most) {
    std::deque<Pending> batch;
    for (size_t bytes = 0; !group.tasks.empty() && batch.size() < most && bytes < kBatchBytes;) {
      const Pending& next = group.tasks.begin()->second;
      if (const auto key = keys_.find(KeyOf(next)); key != keys_.end()) {
        if (*key->second.begin() != next.number) break;
        key->second.erase(next.number);
        if (key->second.empty()) keys_.erase(key);
      }
      bytes += next.saved.task.ByteSizeLong();
      bytes_ -= BytesOf(next);
      batch.push_back(std::move(group.tasks.extract(group.tasks.begin()).mapped()));
    }
    return batch;
  }
  // The groups that have tasks, in the order of their first ones.
  std::vector<Name> Names() const {
    std::map<uint64_t, Name> names;
    for (const auto& [name, group] : groups_) {
      if (!group.tasks.empty()) names.emplace(group.tasks.begin()->first, name);
    }
    std::vector<Name> sorted;
    for (auto& [number, name] : names) sorted.push_back(std::move(name));
    return sorted;
  }
  const Pending* First() const {
    const std::vector<Name> names = Names();
    return names.empty() ? nullptr : &groups_.at(names.front()).tasks.begin()->second;
  }
  size_t bytes() const { return bytes_; }

 private:
  static size_t BytesOf(const Pending& pending) { return pending.saved.task.ByteSizeLong() + sizeof(Pending); }
  Name KeyOf(const Pending& pending) const {
    return {pending.saved.queue, settings_.keep_replace_keys ? pending.saved.task.replace_key() : ""};
  }

  const ImportSettings& settings_;
  std::map<Name, Group> groups_;
  std::map<Name, std::set<uint64_t>> keys_;  // the numbers of the tasks with each
  size_t bytes_ = 0;
};

// A queue that gets tasks.
struct Target {
  std::optional<bool> ordered;                 // whether its groups are; asked only if that matters, and is allowed
  bool had_fifo_groups = false;                // where its tasks were saved
  std::map<std::string, DueOrder> due_orders;  // by FIFO group; "" has all other tasks
  bool was_full = false;
  // The node logs each denied call, so the import asks only once.
  bool stats_denied = false;
  bool get_denied = false;
};

const Count* WhySkipped(const SavedTask& saved, const ImportSettings& settings) {
  if (saved.state == v1::TASK_STATE_ACKED || saved.state == v1::TASK_STATE_CANCELLED) return &kEnded;
  if (settings.include_dead) return nullptr;
  if (saved.state == v1::TASK_STATE_DEAD) return &kDead;
  return saved.expires <= absl::Now() ? &kExpired : nullptr;
}

v1::NewTask TaskToSend(const Pending& pending, const ImportSettings& settings) {
  v1::NewTask task = pending.saved.task;
  if (pending.due != absl::InfinitePast()) *task.mutable_deliver_at() = ToProto(pending.due + pending.shift);
  if (pending.without_set) task.clear_set();
  // With its key, a saved task would cancel a newer one.
  if (!settings.keep_replace_keys) task.clear_replace_key();
  const absl::Duration left = pending.saved.expires - absl::Now();
  if (left != absl::InfiniteDuration() && !pending.expires_first &&
      (left > absl::ZeroDuration() || !settings.include_dead)) {
    // The expiry moves too, so that the shift takes none of the time in which the task can run.
    *task.mutable_ttl() = ToProto(std::clamp(left + pending.shift, absl::Seconds(1), kScheduleMax));
  }
  return task;
}

const Count* CountOf(const v1::Receipt& receipt) {
  if (!receipt.duplicate()) return &kAdded;
  const v1::FirstTaskState state = receipt.first_state();
  if (state == v1::FIRST_TASK_STATE_DONE || state == v1::FIRST_TASK_STATE_CANCELLED) return &kAlreadyEnded;
  return state == v1::FIRST_TASK_STATE_DEAD ? &kAlreadyDead : &kAlreadyThere;
}

const Count* CountOf(v1::TaskState found) {
  if (found == v1::TASK_STATE_ACKED || found == v1::TASK_STATE_CANCELLED) return &kAlreadyEnded;
  return found == v1::TASK_STATE_DEAD ? &kAlreadyDead : &kAlreadyThere;
}

client::Options WithoutLog(client::Options options) {
  options.log = [](const std::string&) {};
  return options;
}

// Sends one atomic batch at a time, so no task overtakes a refused one, and a repeat keeps the order. Batches start
// with one task and double. After a refusal they start again, which finds the task that caused it.
class Importer {
 public:
  Importer(const Common& common, const ImportSettings& settings, Console& console, const std::atomic<bool>& stopped)
      : settings_(settings),
        console_(console),
        stopped_(stopped),
        progress_(console, "import", 0),
        warnings_(common.log),
        options_(WithoutLog(OptionsOf(common))),
        client_(options_) {}

  // Returns the exit code. `pipe` is what `input` reads, or null if that can't be awaited.
  int Run(JsonObjects& input, InterruptibleInput* pipe, Format format) {
    const absl::Status status = Import(input, pipe);
    progress_.Clear();
    const Pending next{.saved = {}, .line = input.line(), .number = read_ + 1};
    const Pending& failed = pending_.empty() ? next : pending_.front();
    const Pending* aside = aside_.First();
    const Pending& first = aside != nullptr && aside->number < failed.number ? *aside : failed;
    PrintSummary(format, status.ok() ? 0 : first.line);
    if (!status.ok()) return ReportStop(status, failed, first);
    if (counted_ == 0) {
      progress_.Say("the input has no tasks");
      return kExitNothing;
    }
    return counts_[&kConflicts] + counts_[&kAlreadyDead] > 0 ? kExitFailed : kExitDone;
  }

 private:
  absl::Status Import(JsonObjects& input, InterruptibleInput* pipe) {
    for (nlohmann::json object;;) {
      const absl::StatusOr<bool> more = input.Next(object);
      if (stopped_) return absl::CancelledError();
      if (more.ok() && !*more) return FlushDownTo(0);
      absl::StatusOr<SavedTask> saved = more.ok() ? ReadSavedTask(object) : more.status();
      if (saved.ok() && !settings_.queue.empty()) saved->queue = settings_.queue;
      if (!saved.ok() || saved->queue != queue_) {
        if (absl::Status sent = Flush(); !sent.ok()) return sent;
        if (!saved.ok()) return saved.status();
        queue_ = saved->queue;
      }
      pending_bytes_ += saved->task.ByteSizeLong();
      const bool shows_fifo = saved->in_fifo_group && !std::exchange(targets_[queue_].had_fifo_groups, true);
      Pending read{.saved = *std::move(saved), .line = input.line(), .number = ++read_};
      if (!aside_.Keeps(read)) pending_.push_back(std::move(read));
      if (shows_fifo) {  // before the tasks ahead of it are sent
        if (const absl::StatusOr<bool> fifo = HasFifoGroups(targets_[queue_]); !fifo.ok()) return fifo.status();
      }
      if (pending_.size() < kBatchTasksMax && pending_bytes_ < kBatchBytes && !input.Drained()) continue;
      absl::Status sent = FlushDownTo(kAsideBytesMax);
      const auto silent = [&] { return pipe != nullptr && input.Drained() && !pipe->Await(next_round_); };
      if (sent.ok() && aside_.bytes() > 0 && Clock::now() >= next_round_) sent = RetryGroups().status();
      while (sent.ok() && aside_.bytes() > 0 && silent()) sent = RetryGroups().status();
      if (!sent.ok()) return sent;
    }
  }

  // Also waits for room in full groups, until at most `bytes` are aside, or all that are left have stayed full.
  absl::Status FlushDownTo(size_t bytes) {
    if (absl::Status sent = Flush(); !sent.ok()) return sent;
    for (; aside_.bytes() > bytes; std::this_thread::sleep_for(kRoundPause)) {
      const absl::StatusOr<bool> in_time = RetryGroups();
      if (!in_time.ok() || aside_.bytes() <= bytes) return in_time.status();
      if (*in_time) continue;
      Aside::Group& first = aside_.Add(aside_.Names().front());
      pending_ = aside_.Take(first, 1);
      return DescribeForTask(first.refusal, pending_.front().saved.task.payload().size());
    }
    return absl::OkStatus();
  }

  // One round: gives each group the tasks that it has room for. Returns whether a full one has time left.
  absl::StatusOr<bool> RetryGroups() {
    const Clock::time_point began = Clock::now();
    bool in_time = false;
    std::vector<Aside::Name> names = aside_.Names();
    for (bool again = true; again;) {  // for those that wait only for a replace key
      const uint64_t before = counted_;
      for (const Aside::Name& name : std::exchange(names, {})) {
        Aside::Group& group = aside_.Add(name);
        if (absl::Status sent = Retry(name.first, group); !sent.ok()) return sent;
        if (group.tasks.empty()) {
          aside_.Remove(name);
        } else if (group.refusal.ok()) {
          names.push_back(name);
        } else {
          if (!group.full_since.has_value()) group.full_since = Clock::now();
          in_time |= absl::FromChrono(Clock::now() + kRoundPause - *group.full_since) < options_.timeout;
        }
      }
      again = counted_ > before;
    }
    // However many groups are full, the input gets half of the time.
    next_round_ = Clock::now() + std::max(kRoundPause, Clock::now() - began);
    return in_time;
  }

  // Sends the group's tasks until it refuses a single one. So a group without room costs only one task.
  absl::Status Retry(const std::string& queue, Aside::Group& group) {
    queue_ = queue;
    for (size_t most = 1;;) {
      group.refusal = absl::OkStatus();
      pending_ = aside_.Take(group, most);
      const size_t size = pending_.size();
      if (size == 0) return absl::OkStatus();
      const uint64_t before = counted_;
      size_t batch_tasks = size;
      if (absl::Status sent = Flush(batch_tasks); !sent.ok()) return sent;
      if (counted_ > before) group.full_since.reset();
      if (!group.refusal.ok() && size == 1) return absl::OkStatus();
      most = group.refusal.ok() ? std::min(2 * size, kBatchTasksMax) : 1;
    }
  }

  // The group is that of one of the first `size` pending tasks. If the refusal names none of them, it is the first.
  void SetAside(const absl::Status& refusal, size_t size) {
    const std::string group = client::FullGroupOf(refusal).value_or("");
    const auto unsent = pending_.begin() + static_cast<std::ptrdiff_t>(size);
    const bool named =
        std::any_of(pending_.begin(), unsent, [&](const Pending& one) { return one.saved.task.group() == group; });
    aside_.Add({queue_, named ? group : pending_.front().saved.task.group()}).refusal = refusal;
    for (Pending& pending : std::exchange(pending_, {})) {
      if (!aside_.Keeps(pending)) pending_.push_back(std::move(pending));
    }
  }

  absl::Status Flush() { return Flush(batch_tasks_); }

  // An error is about the first task that is still pending. `batch_tasks` is the size of the next batch.
  absl::Status Flush(size_t& batch_tasks) {
    while (!pending_.empty()) {
      if (stopped_) return absl::CancelledError();
      // A batch may never fit into a small queue.
      const size_t size = targets_[queue_].was_full ? 1 : std::min(batch_tasks, pending_.size());
      absl::Status status = Send(size);
      batch_tasks = status.ok() ? std::min(2 * batch_tasks, kBatchTasksMax) : 1;
      if (status.ok()) continue;
      // After an attempt without an answer, a refusal names no group. A retry is safe, because it has the same ids.
      const bool unsure = client::OutcomeUnknown(status) && client::ReasonOf(status) == "QUEUE_FULL" &&
                          !pending_.front().saved.task.group().empty();
      maybe_added_ |= unsure;
      if (unsure || client::FullGroupOf(status).has_value()) {
        SetAside(status, size);
        continue;
      }
      if (client::OutcomeUnknown(status) || absl::IsUnavailable(status)) return status;
      if (client::ReasonOf(status) == "QUEUE_FULL") targets_[queue_].was_full = true;
      if (size == 1) status = GetPast(status);
      if (size == 1 && !status.ok()) return DescribeForTask(status, pending_.front().saved.task.payload().size());
    }
    pending_bytes_ = 0;
    return absl::OkStatus();
  }

  // Whether the queue's groups count as FIFO groups. Without the permission to ask, only the input can show that.
  absl::StatusOr<bool> HasFifoGroups(Target& target) {
    if (!target.ordered.has_value() && !target.stats_denied) {
      v1::GetQueueStatsRequest request;
      request.set_queue(queue_);
      const auto stats = client_.GetQueueStats(std::move(request));
      target.stats_denied = absl::IsPermissionDenied(stats.status());
      if (!stats.ok() && !target.stats_denied && !absl::IsNotFound(stats.status())) return stats.status();
      if (!target.stats_denied) target.ordered = stats.ok() && stats->settings().ordered_groups();
    }
    if (target.had_fifo_groups && !target.ordered.value_or(true)) {
      return absl::FailedPreconditionError(
          absl::StrCat("the saved tasks were in FIFO groups, and would lose their order in queue ", queue_,
                       "; create or update that queue with --ordered-groups yes, then repeat the import"));
    }
    return target.ordered.value_or(target.had_fifo_groups);
  }

  // A retry or a snooze blocks a FIFO group, but a delay does not: the group's other tasks would go first. Delaying
  // these too would only let new tasks pass them all. So in such a group, the wait ends now.
  absl::Status ChooseDue(Pending& pending, Target& target) {
    const SavedTask& saved = pending.saved;
    pending.due = std::max(saved.due, saved.group_due);
    if (!saved.task.group().empty() && (pending.due != absl::InfinitePast() || saved.in_fifo_group)) {
      const absl::StatusOr<bool> fifo = HasFifoGroups(target);
      if (!fifo.ok()) return fifo.status();
      if (*fifo) {
        const absl::Time due_in_fifo = saved.begun ? absl::InfinitePast() : saved.due;
        pending.without_wait = pending.due > std::max(due_in_fifo, absl::Now());
        pending.due = due_in_fifo;
        pending.fifo_group = saved.task.group();
      }
    }
    if (pending.due == absl::InfinitePast()) return absl::OkStatus();
    if (saved.expires <= pending.due) pending.expires_first = true;
    pending.shift = target.due_orders[pending.fifo_group].TimeFor(pending.due) - pending.due;
    if (pending.fifo_group.empty()) pending.shift = std::min(pending.shift, kShiftMax);
    return absl::OkStatus();
  }

  // Sends and counts the first `size` pending tasks, or none of them.
  absl::Status Send(size_t size) {
    v1::EnqueueBatchRequest request;
    request.set_queue(queue_);
    request.set_atomic(true);
    Target& target = targets_[queue_];
    if (target.due_orders.size() > kDueOrdersMax) target.due_orders.clear();
    std::vector<const Pending*> sent;
    for (size_t i = 0; i < size; ++i) {
      Pending& pending = pending_[i];
      pending.skipped = WhySkipped(pending.saved, settings_);
      if (pending.skipped != nullptr) continue;
      if (absl::Status chosen = ChooseDue(pending, target); !chosen.ok()) return chosen;
      if (pending.expires_first && !settings_.include_dead) {
        pending.skipped = &kExpiring;
        continue;
      }
      (*request.add_tasks() = TaskToSend(pending, settings_)).set_request_id(request_id_);
      sent.push_back(&pending);
    }
    std::vector<const Count*> answers;
    if (!request.tasks().empty()) {
      const absl::Time began = absl::Now();
      const auto results = Enqueue(std::move(request));
      const absl::Duration took = absl::Now() - began;
      if (!results.ok()) return results.status();
      for (const absl::StatusOr<client::Enqueued>& result : *results) {
        if (!result.ok()) return result.status();
        const Pending& pending = *sent.at(answers.size());
        if (!result->receipt.duplicate()) warnings_.Read(result->receipt);
        answers.push_back(CountOf(result->receipt));
        if (pending.due == absl::InfinitePast()) continue;
        target.due_orders[pending.fifo_group].Add(pending.due, pending.due + pending.shift + took);
      }
    }
    for (size_t i = 0, answer = 0; i < size; ++i) {
      CountFirst(pending_.front().skipped != nullptr ? pending_.front().skipped : answers.at(answer++));
    }
    return absl::OkStatus();
  }

  absl::StatusOr<std::vector<absl::StatusOr<client::Enqueued>>> Enqueue(v1::EnqueueBatchRequest request) {
    const auto has_group = [](const v1::NewTask& task) { return !task.group().empty(); };
    if (std::ranges::none_of(request.tasks(), has_group)) return client_.EnqueueBatch(std::move(request));
    if (!eager_.has_value()) eager_.emplace(options_);
    return eager_->Send(std::move(request));
  }

  // Deals with a refusal of the first pending task. Returns an error if the import has to stop.
  absl::Status GetPast(const absl::Status& refusal) {
    Pending& first = pending_.front();
    // The node's clock can differ from ours.
    if (client::ReasonOf(refusal) == "EXPIRES_BEFORE_DUE" && !std::exchange(first.expires_first, true)) {
      return absl::OkStatus();
    }
    if (client::IsSetNotOpen(refusal) && !first.without_set) {
      for (Pending& other : pending_) other.without_set |= other.saved.task.set() == first.saved.task.set();
      return absl::OkStatus();
    }
    if (!absl::IsAlreadyExists(refusal) && !absl::IsInvalidArgument(refusal)) return refusal;
    // A queue can refuse a task that it has: no enqueue has made a set's follow-up, and limits can shrink.
    v1::GetTaskRequest request;
    request.set_queue(queue_);
    request.set_task_id(first.saved.task.task_id());
    bool& denied = targets_[queue_].get_denied;
    const auto found = denied ? absl::PermissionDeniedError("") : client_.GetTask(std::move(request));
    denied = absl::IsPermissionDenied(found.status());
    if (client::OutcomeUnknown(found.status()) || absl::IsUnavailable(found.status())) return found.status();
    if (found.ok() && IsSameTask(first.saved, *found)) {
      CountFirst(CountOf(found->task().state()));
      return absl::OkStatus();
    }
    if (!absl::IsAlreadyExists(refusal)) return refusal;
    if (!found.ok() && IsFollowUp(first.saved)) return CountUnreadFollowUp();
    progress_.Say(absl::StrCat(Place(first), ": not added: queue ", queue_, " has a task ", first.saved.task.task_id(),
                               " with another payload or other headers"));
    CountFirst(&kConflicts);
    return absl::OkStatus();
  }

  // The permission to enqueue is enough to learn how a task has ended.
  absl::Status CountUnreadFollowUp() {
    const Pending& first = pending_.front();
    v1::WaitTaskRequest request;
    request.set_queue(queue_);
    request.set_task_id(first.saved.task.task_id());
    const auto ended = client_.WaitTask(std::move(request));
    if (!ended.ok()) return ended.status();
    progress_.Say(absl::StrCat(Place(first), ": queue ", queue_, " already has the follow-up ",
                               first.saved.task.task_id(), "; could not read it to compare the payloads"));
    CountFirst(ended->end() == v1::TASK_END_UNSPECIFIED ? &kAlreadyThere
               : ended->end() == v1::TASK_END_DEAD      ? &kAlreadyDead
                                                        : &kAlreadyEnded);
    return absl::OkStatus();
  }

  void CountFirst(const Count* count) {
    const Pending& first = pending_.front();
    ++counts_[count];
    if (count == &kAdded) {
      if (first.without_set) ++counts_[&kWithoutSet];
      if (first.without_wait) ++counts_[&kWithoutWait];
      if (!settings_.keep_replace_keys && !first.saved.task.replace_key().empty()) ++counts_[&kWithoutKey];
    }
    pending_.pop_front();
    progress_.Update(++counted_, counts_[&kConflicts]);
  }

  // An array can have many tasks on one line.
  static std::string Place(const Pending& task) {
    return absl::StrCat("line ", task.line, task.line >= task.number ? "" : absl::StrCat(", task ", task.number));
  }

  void PrintSummary(Format format, uint64_t stopped_at_line) {
    nlohmann::ordered_json json;
    std::string text;
    for (const Count* count : kSummary) {
      const uint64_t tasks = counts_[count];
      json[count->key] = tasks;
      if (tasks > 0 || count == &kAdded) absl::StrAppend(&text, count->label, ": ", tasks, count->advice, "\n");
    }
    json["stopped_at_line"] = stopped_at_line;
    console_.out << (format == Format::kJson ? Print(json) + "\n" : text) << std::flush;
  }

  // `first` is the first task that is not counted.
  int ReportStop(const absl::Status& status, const Pending& failed, const Pending& first) {
    const bool unknown = client::OutcomeUnknown(status);
    const bool signal = stopped_ && !unknown;
    const int code = signal ? kExitStopped : Fail(console_, Place(failed), status);
    const char* const rest = counted_ >= first.number ? "only some tasks were added" : "nothing was added";
    progress_.Say(absl::StrCat("stopped ", signal ? "by a signal " : "", "at ", Place(first), ": from there on, ",
                               unknown || maybe_added_ ? "some tasks may have been added" : rest,
                               "; to go on, import the whole input again, with --resume ", request_id_));
    return code;
  }

  const ImportSettings& settings_;
  Console& console_;
  const std::atomic<bool>& stopped_;
  Progress progress_;
  client::WarningLog warnings_;  // only for new tasks, because the summary explains the others
  const client::Options options_;
  client::Client client_;
  std::optional<EagerSender> eager_;
  Aside aside_{settings_};
  bool maybe_added_ = false;      // a task that was then set aside
  Clock::time_point next_round_;  // of retries, while there is more input
  // Of all tasks, because batches are split and sent again.
  const std::string request_id_ = settings_.resume.empty() ? client::MakeRequestId() : settings_.resume;
  std::deque<Pending> pending_;
  size_t pending_bytes_ = 0;
  std::string queue_;  // of all pending tasks
  std::map<std::string, Target> targets_;
  size_t batch_tasks_ = 1;
  std::map<const Count*, uint64_t> counts_;
  uint64_t read_ = 0;
  uint64_t counted_ = 0;
};

int RunImport(const Common& common, const ImportSettings& settings, Console& console) {
  std::filebuf file;
  const bool from_stdin = settings.file.empty() || settings.file == "-";
  if (!from_stdin && file.open(settings.file, std::ios::in | std::ios::binary) == nullptr) {
    return FailToRead(console, settings.file, absl::InvalidArgumentError("can't be opened"));
  }
  std::atomic<bool> stopped{false};
  StopSignals signals;
  signals.OnStop([&] {
    stopped = true;
    if (console.in_buffer != nullptr) console.in_buffer->End();
  });
  JsonObjects input(from_stdin ? *console.in.rdbuf() : file);
  return Importer(common, settings, console, stopped)
      .Run(input, from_stdin ? console.in_buffer : nullptr, common.format);
}

}  // namespace

void DeclareImport(Command task) {
  auto& to = task.New<ImportSettings>();
  const Command command =
      task.Add("import", "add the tasks that fila task list --json --payload has saved, with their ids", to, RunImport);
  command.Text("--file,file", to.file, "the saved tasks; without it, or with -, stdin", FileProblem).Type("FILE");
  command
      .Value("--queue", "add all tasks to this queue [each task's own]",
             [&to](const std::string& text) {
               to.queue = text;
               return text.empty() ? "the name is empty" : QueueProblem(text);
             })
      .Type("QUEUE");
  command.Flag(
      "--include-dead", to.include_dead,
      "also run dead letters, and tasks that expire before they can run; done and cancelled ones are always skipped");
  command.Flag("--keep-replace-keys", to.keep_replace_keys,
               "let a saved task replace the queue's task with its key, even a newer one");
  command
      .Text("--resume", to.resume,
            "go on with an import that has stopped, and bring back none of the tasks that it added", TaskIdProblem)
      .Type("ID");
  command.Check([&to](const Console& console) {
    return to.file.empty() && !console.in_has_data ? "import: a file is needed, as in: fila task import tasks.jsonl"
                                                   : "";
  });
}

}  // namespace fila::cli
