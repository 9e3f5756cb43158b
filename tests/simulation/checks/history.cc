#include "tests/simulation/checks/history.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>

#include "absl/strings/str_cat.h"

namespace fila::sim {
namespace {

using storage::v1::EnqueueException;
using storage::v1::EnqueueOutcome;
using storage::v1::LeasedTaskOutcome;

constexpr Micros kForever = INT64_MAX;

struct Receipt {
  uint64_t round = 0;
  uint32_t node = 0;
  uint64_t index = 0;
  friend auto operator<=>(const Receipt&, const Receipt&) = default;
};

struct EnqueueSeen {
  const Call* call = nullptr;
  std::string payload;
  enum class Fate : uint8_t { kUnknown, kNothing, kFresh, kDuplicate, kConflict, kAborted } fate = Fate::kUnknown;
  Receipt receipt;
};

struct Delivery {
  const Call* call = nullptr;
  LeasedTaskOutcome task;
};

struct Update {
  const Call* call = nullptr;
  uint64_t token = 0;
  storage::v1::LeaseStatus status = storage::v1::LEASE_STATUS_UNSPECIFIED;  // unspecified: unknown
};

// Everything that the clients know about a task.
struct Story {
  std::vector<EnqueueSeen> enqueues;
  std::vector<Delivery> deliveries;  // sorted by token
  std::vector<Update> updates;
  bool may_be_removed = false;  // by an operator
  // A task that moves begins anew under its id, and frees that id in its old queue. Only the oracle can follow that.
  bool may_have_moved = false;
  std::string replace_key;

  // Whether a new call may have brought the task back, after it was cancelled or had died.
  bool may_be_renewed() const {
    return std::ranges::any_of(
        enqueues, [this](const EnqueueSeen& seen) { return seen.call->request != enqueues.front().call->request; });
  }
};

template <typename... Words>
void Require(bool holds, const char* check, const std::string& task, const Words&... what) {
  if (!holds) throw Violation(check, absl::StrCat("task ", task, " ", what...));
}

using Fate = EnqueueSeen::Fate;

EnqueueSeen SeenOf(const Call& call, size_t position) {
  EnqueueSeen seen{&call, call.tasks[position].payload, Fate::kUnknown, {}};
  if (call.ending == Ending::kNothingDone) seen.fate = Fate::kNothing;
  if (call.ending != Ending::kDone) return seen;
  const EnqueueOutcome& outcome = call.result.enqueue();
  seen.fate = Fate::kFresh;
  seen.receipt = {outcome.round(), outcome.node(), outcome.index()};
  for (const EnqueueException& exception : outcome.exceptions()) {
    if (exception.position() != position) continue;
    switch (exception.kind()) {
      case storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE:
        seen.fate = Fate::kDuplicate;
        [[fallthrough]];
      case storage::v1::ENQUEUE_EXCEPTION_KIND_REPEATED:
        seen.receipt = {exception.round(), exception.node(), exception.index()};
        break;
      case storage::v1::ENQUEUE_EXCEPTION_KIND_CONFLICT:
        seen.fate = Fate::kConflict;
        break;
      default:
        seen.fate = Fate::kAborted;
    }
  }
  return seen;
}

void AddUpdates(const Call& call, std::map<std::string, Story>* stories) {
  for (size_t i = 0; i < call.tasks.size(); ++i) {
    Update update{&call, call.tasks[i].token, storage::v1::LEASE_STATUS_UNSPECIFIED};
    if (call.ending == Ending::kDone && static_cast<int>(i) < call.result.update().updates_size()) {
      update.status = call.result.update().updates(static_cast<int>(i)).status();
    }
    (*stories)[NameOf(call.queue, call.tasks[i].task_id)].updates.push_back(update);
  }
}

// One story per task id.
std::map<std::string, Story> CollectStories(const std::vector<Call>& calls) {
  std::map<std::string, Story> stories;
  std::set<std::string> emptied;  // queues
  for (const Call& call : calls) {
    if (call.removes >= Call::Removes::kAll && call.ending != Ending::kNothingDone) emptied.insert(call.queue);
    switch (call.kind) {
      case CallKind::kEnqueue:
        for (size_t i = 0; i < call.tasks.size(); ++i) {
          stories[call.tasks[i].task_id].enqueues.push_back(SeenOf(call, i));
          stories[call.tasks[i].task_id].replace_key = call.tasks[i].replace_key;
        }
        break;
      case CallKind::kDequeue:
        if (call.ending != Ending::kDone) break;
        for (const LeasedTaskOutcome& task : call.result.lease().tasks()) {
          stories[NameOf(call.queue, task.task_id())].deliveries.push_back({&call, task});
        }
        break;
      case CallKind::kAck:
      case CallKind::kNack:
      case CallKind::kExtend:
        AddUpdates(call, &stories);
        break;
      case CallKind::kOperate:
        if (call.removes != Call::Removes::kNamed || call.ending == Ending::kNothingDone) break;
        for (const TaskRef& task : call.tasks) {
          if (task.payload.empty()) {
            stories[NameOf(call.queue, task.task_id)].may_be_removed = true;
          } else {
            stories[task.task_id].enqueues.push_back({.call = &call, .payload = task.payload});
          }
        }
        break;
      case CallKind::kRead:
      case CallKind::kRedrive:
      case CallKind::kTransfer:
      case CallKind::kLeave:
        break;
    }
  }
  for (const Call& call : calls) {
    for (size_t i = 0; i < call.tasks.size() && !call.to_queue.empty(); ++i) {
      stories[NameOf(call.queue, call.tasks[i].task_id)].may_have_moved = true;
      stories[NameOf(call.to_queue, call.tasks[i].task_id)].may_have_moved = true;
    }
  }
  for (auto& [task, story] : stories) {
    story.may_be_removed = story.may_be_removed ||
                           std::any_of(story.enqueues.begin(), story.enqueues.end(),
                                       [&](const EnqueueSeen& seen) { return emptied.contains(seen.call->queue); });
    std::stable_sort(story.deliveries.begin(), story.deliveries.end(),
                     [](const Delivery& a, const Delivery& b) { return a.task.token() < b.task.token(); });
    // If an ack without a token succeeded, it ended the newest lease, because a finished task is never leased again.
    for (Update& update : story.updates) {
      if (update.token == 0 && !story.deliveries.empty()) update.token = story.deliveries.back().task.token();
    }
  }
  return stories;
}

bool IsAck(const Update& update) { return update.call->kind == CallKind::kAck; }
bool IsOk(const Update& update) { return update.status == storage::v1::LEASE_STATUS_OK; }
Micros ReturnedAt(const Call& call) { return call.returned < 0 ? kForever : call.returned; }

// After the dedup window, an id can name another task. Splits the story of an id into one per task, by the cluster time
// of its enqueue. Clients can't tell to which of the tasks an enqueue or an ack without a token refers, so every task
// gets all of those.
std::vector<Story> TasksOf(const Story& story) {
  std::vector<Story> tasks;
  for (const Delivery& delivery : story.deliveries) {
    if (tasks.empty() || tasks.back().deliveries.front().task.enqueued_us() != delivery.task.enqueued_us()) {
      tasks.emplace_back().enqueues = story.enqueues;
      tasks.back().may_be_removed = story.may_be_removed;
    }
    tasks.back().deliveries.push_back(delivery);
  }
  if (tasks.size() < 2) return {story};
  for (const Update& update : story.updates) {
    const auto after = std::find_if(tasks.begin() + 1, tasks.end(), [&](const Story& task) {
      return update.token < task.deliveries.front().task.token();
    });
    if (update.call->worker_id.empty()) {
      std::prev(after)->updates.push_back(update);
      continue;
    }
    for (Story& task : tasks) task.updates.push_back({update.call, 0, storage::v1::LEASE_STATUS_UNSPECIFIED});
  }
  return tasks;
}

// 2 and 9: each delivered task was enqueued with that payload, by a call that may have had an effect.
void CheckNothingInvented(const std::string& task, const Story& story, Micros dedup_window) {
  // The oracle checks what schedules and sets add.
  if (task.find('@') != std::string::npos || task.starts_with(kFollowUpPrefix)) return;
  for (const Delivery& delivery : story.deliveries) {
    bool enqueued = false;
    bool only_failed = !story.enqueues.empty();
    for (const EnqueueSeen& enqueue : story.enqueues) {
      const bool in_time = enqueue.call->invoked <= ReturnedAt(*delivery.call);
      const bool refused = enqueue.fate == Fate::kConflict || enqueue.fate == Fate::kAborted;
      const bool can_have = enqueue.fate != Fate::kNothing && (!refused || dedup_window < kDedupWindowMax);
      enqueued = enqueued || (in_time && can_have && enqueue.payload == delivery.task.payload());
      only_failed = only_failed && enqueue.fate == Fate::kNothing;
    }
    Require(!only_failed, "checker 9 a call that certainly failed had no effect", task,
            "was delivered, although its enqueue certainly failed");
    Require(enqueued, "checker 2 only enqueued tasks are delivered", task, "was delivered with payload '",
            delivery.task.payload(), "', which was never enqueued");
  }
}

// 6: one id, one task, one receipt.
void CheckReceipts(const std::string& task, const Story& story, Micros dedup_window) {
  if (dedup_window == 0) return;  // one entry can add the task, delete its queue, and add it again
  constexpr char kCheck[] = "checker 6 one task id, one task, one receipt";
  std::map<Receipt, std::vector<const EnqueueSeen*>> accepted;
  for (const EnqueueSeen& enqueue : story.enqueues) {
    if (enqueue.fate == Fate::kFresh || enqueue.fate == Fate::kDuplicate) accepted[enqueue.receipt].push_back(&enqueue);
  }
  for (const auto& [receipt, enqueues] : accepted) {
    std::set<uint32_t> fresh;  // by request; each new call may have redriven the task
    for (const EnqueueSeen* enqueue : enqueues) {
      Require(enqueue->fate != Fate::kFresh || fresh.insert(enqueue->call->request).second, kCheck, task,
              "was enqueued twice");
      Require(enqueue->payload == enqueues.front()->payload, kCheck, task, "was accepted with two payloads");
    }
  }
  if (accepted.empty() || dedup_window < kDedupWindowMax) return;
  Require(accepted.size() == 1, kCheck, task, "has ", accepted.size(), " receipts, the first with index ",
          accepted.begin()->first.index);
  const bool explained = std::any_of(story.enqueues.begin(), story.enqueues.end(), [](const EnqueueSeen& seen) {
    return seen.fate == Fate::kFresh || seen.fate == Fate::kUnknown;
  });
  Require(explained, kCheck, task, "was a duplicate for every call that enqueued it");
}

// 6: an id can only name another task when the dedup window has ended.
void CheckWindow(const std::string& task, const std::vector<Story>& tasks, Micros dedup_window) {
  for (size_t i = 0; i + 1 < tasks.size(); ++i) {
    const int64_t one_us = tasks[i].deliveries.front().task.enqueued_us();
    const int64_t next_us = tasks[i + 1].deliveries.front().task.enqueued_us();
    Require(next_us - one_us >= dedup_window, "checker 6 an id is free only after its dedup window", task,
            "was enqueued at ", one_us, " and again at ", next_us);
  }
}

// 3 and 5: each later lease has a higher token and a higher attempt. A released or snoozed attempt does not count.
void CheckAttempts(const std::string& task, const Story& story) {
  constexpr char kAttempts[] = "checker 5 attempts rise with each lease";
  for (size_t i = 0; i + 1 < story.deliveries.size(); ++i) {
    const Delivery& one = story.deliveries[i];
    const Delivery& next = story.deliveries[i + 1];
    if (one.task.token() == next.task.token()) {
      Require(!one.call->request_id.empty() && one.call->request_id == next.call->request_id &&
                  one.call->worker_id == next.call->worker_id && one.task.attempt() == next.task.attempt(),
              "checker 3 leases of a task are disjoint", task, "was delivered twice with token ", one.task.token());
      continue;
    }
    const bool released = std::ranges::any_of(story.updates, [&](const Update& update) {
      return (update.call->not_begun || update.call->snooze) && update.token == one.task.token();
    });
    Require(one.task.attempt() + (released ? 0 : 1) <= next.task.attempt(), kAttempts, task, "has attempt ",
            one.task.attempt(), " with token ", one.task.token(), " and attempt ", next.task.attempt(),
            " with the later token ", next.task.token());
    Require(ReturnedAt(*next.call) >= one.call->invoked, kAttempts, task, "has tokens that fall with time");
  }
}

// 3: a token is accepted only until the task is leased again.
void CheckStaleTokens(const std::string& task, const Story& story) {
  for (const Update& update : story.updates) {
    if (!IsOk(update)) continue;
    for (const Delivery& delivery : story.deliveries) {
      Require(delivery.task.token() <= update.token || ReturnedAt(*delivery.call) >= update.call->invoked,
              "checker 3 no stale token is accepted", task, "accepted token ", update.token,
              " after it was leased with token ", delivery.task.token());
    }
  }
}

// 4: an acknowledged task is never delivered again.
void CheckNoDeliveryAfterAck(const std::string& task, const Story& story, Micros dedup_window) {
  constexpr char kCheck[] = "checker 4 no delivery after a committed ack";
  // After the dedup window, an ack without a token may be for another task with this id, whose delivery no client saw.
  const auto certain = [&](const Update& update) {
    return IsOk(update) && (update.call->worker_id.empty() || dedup_window >= kDedupWindowMax);
  };
  for (const Update& ack : story.updates) {
    if (!IsAck(ack) || !certain(ack)) continue;
    for (const Delivery& delivery : story.deliveries) {
      Require(delivery.task.token() <= ack.token, kCheck, task, "was acknowledged with token ", ack.token,
              " and delivered again with token ", delivery.task.token());
      Require(delivery.call->invoked <= ReturnedAt(*ack.call), kCheck, task,
              "was delivered to a dequeue that began after the ack had returned");
    }
    for (const Update& other : story.updates) {
      Require(&other == &ack || !certain(other) || other.token <= ack.token, kCheck, task,
              "was updated with a later token");
      Require(&other == &ack || !IsAck(other) || !certain(other), kCheck, task, "was acknowledged twice");
    }
  }
}

// An ack without a token may end the task even if its answer says that it did not, because it can be in the log twice.
// The client gets the answer of the first copy, which finds no lease. Then the worker gets one, and the second copy
// ends it.
bool MayHaveEnded(const Update& update) {
  return IsAck(update) && (update.status == storage::v1::LEASE_STATUS_UNSPECIFIED || IsOk(update) ||
                           update.status == storage::v1::LEASE_STATUS_ALREADY_DONE || !update.call->worker_id.empty());
}

// The index of a receipt, if a client got one.
std::optional<uint64_t> AcceptedAt(const Story& story) {
  for (const EnqueueSeen& seen : story.enqueues) {
    if (seen.fate == Fate::kFresh || seen.fate == Fate::kDuplicate) return seen.receipt.index;
  }
  return std::nullopt;
}

// 1, for a task with a key that was never finished: a newer one with that key was delivered, or it was removed.
void CheckReplaced(const std::string& task, const std::map<std::string, Story>& stories, Micros dedup_window) {
  const Story& story = stories.at(task);
  const std::optional<uint64_t> index = AcceptedAt(story);
  if (!index.has_value() || story.replace_key == kSharedKey) return;
  const bool followed = std::ranges::any_of(stories, [&](const auto& known) {
    const Story& other = known.second;
    if (other.replace_key != story.replace_key || other.enqueues[0].call->queue != story.enqueues[0].call->queue) {
      return false;
    }
    const bool may_be_newer =
        dedup_window < kDedupWindowMax || other.may_be_renewed() || AcceptedAt(other).value_or(*index) >= *index;
    if (&other == &story && dedup_window == kDedupWindowMax) return story.may_be_removed;
    return other.may_have_moved || (may_be_newer && (!other.deliveries.empty() || other.may_be_removed));
  });
  Require(followed, "checker 1 a debounced task runs, or a newer one does", task, "was never finished");
}

bool MayBeFinished(const Story& story, Micros dedup_window) {
  // After the dedup window, a repeated ack no longer finds the task that the first one finished.
  return std::any_of(story.updates.begin(), story.updates.end(), [&](const Update& update) {
    return MayHaveEnded(update) || (IsAck(update) && dedup_window < kDedupWindowMax);
  });
}

// 1: each accepted task was delivered and acknowledged in the end.
void CheckNotLost(const std::string& task, const Story& story, Micros dedup_window) {
  if (!AcceptedAt(story).has_value() || story.may_be_removed) return;
  Require(!story.deliveries.empty() && MayBeFinished(story, dedup_window),
          "checker 1 an acknowledged enqueue is never lost", task,
          story.deliveries.empty() ? "was never delivered" : "was never acknowledged, but the queue is empty");
}

}  // namespace

std::string NameOf(const std::string& queue, const std::string& task_id) {
  return task_id.find('@') == std::string::npos ? task_id : absl::StrCat(task_id, " in ", queue);
}

std::string Describe(const Call& call) {
  static constexpr const char* kNames[] = {"enqueue", "dequeue", "ack",     "nack",     "extend",
                                           "read",    "redrive", "operate", "transfer", "leave"};
  std::string text = absl::StrCat("#", call.marker, " ", kNames[static_cast<int>(call.kind)]);
  for (const TaskRef& task : call.tasks) {
    absl::StrAppend(&text, " ", task.task_id);
    if (task.token != 0) absl::StrAppend(&text, "/", task.token);
  }
  if (call.kind == CallKind::kDequeue) absl::StrAppend(&text, " by ", call.worker_id, " ", call.request_id);
  return absl::StrCat(text, " at node ", ToInt(call.node));
}

void CheckHistory(const std::vector<Call>& calls, Drain drain, Micros window_of_queues) {
  const bool forgetful = std::any_of(calls.begin(), calls.end(),
                                     [](const Call& call) { return call.removes == Call::Removes::kAllAndTheirIds; });
  const std::map<std::string, Story> stories = CollectStories(calls);
  for (const auto& [id, story] : stories) {
    if (story.may_have_moved) continue;
    const Micros dedup_window = forgetful || (story.may_be_removed && story.may_be_renewed()) ? 0 : window_of_queues;
    CheckNothingInvented(id, story, dedup_window);
    CheckReceipts(id, story, dedup_window);
    if (!story.replace_key.empty() && story.deliveries.empty()) {
      if (drain == Drain::kCompleted) CheckReplaced(id, stories, dedup_window);
      continue;
    }
    const std::vector<Story> tasks = TasksOf(story);
    if (story.replace_key.empty()) CheckWindow(id, tasks, dedup_window);  // a replacement has an older enqueue time
    for (const Story& task : tasks) {
      CheckAttempts(id, task);
      CheckStaleTokens(id, task);
      CheckNoDeliveryAfterAck(id, task, dedup_window);
      if (drain != Drain::kCompleted) continue;
      if (story.replace_key.empty()) {
        CheckNotLost(id, task, dedup_window);
      } else if (!MayBeFinished(task, dedup_window)) {
        CheckReplaced(id, stories, dedup_window);
      }
    }
  }
}

}  // namespace fila::sim
