// The enqueues that have no result yet, and where each one is. A task waits in its queue's lane until it is put into a
// message. If the message is not confirmed, the task goes back to the front of its lane.
//
// Invariants:
// - A task is in a lane, in a message, or done.
// - Each callback is handed out exactly once.
// - The tasks of a full group are parked beside their lane, in their order. They keep their replace keys from other
//   groups, whose task with such a key holds up the lane.
// - The messages in flight have consecutive sequence numbers.
// - At most one task per queue and replace_key is in flight; the next one holds up its lane. Otherwise a node could
//   refuse the older task and take the newer one, which the retry would then replace.
#ifndef FILA_CLIENT_CPP_PRODUCE_ENQUEUE_BACKLOG_H_
#define FILA_CLIENT_CPP_PRODUCE_ENQUEUE_BACKLOG_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client/cpp/base/loop.h"
#include "fila/types.h"

namespace fila::client {

// Not thread-safe. Does not run callbacks, but collects them in completions().
class EnqueueBacklog {
 public:
  struct Call {
    EnqueueCallback done;
    SteadyTime deadline;
    size_t bytes = 0;
    bool maybe_done = false;  // a node may have the task
    absl::Status refusal;     // the last one, if a node refused the task for the moment
  };
  struct Lane;
  // The call for a task that is in a message.
  struct Sent {
    Call call;
    Lane* lane = nullptr;
    bool finished = false;
    bool again = false;  // send it again: it returns to its lane when the message is confirmed
  };
  struct Completion {
    EnqueueCallback done;
    absl::StatusOr<Enqueued> result;
  };

  // All calls without a result.
  size_t calls() const { return calls_; }
  size_t bytes() const { return bytes_; }
  bool has_waiting() const { return !ready_.empty(); }
  size_t in_flight() const { return in_flight_.size(); }  // messages

  void Add(std::string_view queue, v1::NewTask task, Call call);

  // Makes a message from the first tasks of the next lanes. There must be a waiting task. The request is valid until
  // the message is confirmed or returned.
  const v1::EnqueueStreamRequest* Compose(size_t tasks_max);

  // Finds the call that a result belongs to. Null if it already has one.
  Sent* Find(const v1::EnqueueStreamResult& result);
  // The calls without a result in the messages in flight.
  std::vector<Sent*> Unfinished();
  void Finish(Sent& sent, absl::StatusOr<Enqueued> result);

  // Keeps the tasks of this one's queue back until Release. Returns its name, or null if they are kept back already.
  const std::string* Hold(const Sent& sent);
  void Release(const std::string& queue);
  // The same for the group of the task that a result belongs to. Returns the group, unless it is kept back already.
  std::optional<std::string> HoldGroup(const v1::EnqueueStreamResult& result, const absl::Status& refusal);
  void ReleaseGroup(const std::string& queue, const std::string& group);

  // Records that a node has confirmed all messages up to `through_sequence`: it has their tasks, except those that it
  // refused.
  void Confirm(uint64_t through_sequence, uint64_t lamport);
  // Drops confirmed messages, but always keeps the last `kept` messages in flight.
  void DropConfirmed(size_t kept);
  // Returns the unfinished tasks of all messages to their lanes. Whether a node has them is unknown.
  void ReturnAll();

  // Ends each call whose deadline has passed: with `unconfirmed` if a node may have the task, otherwise with
  // `not_taken`. Returns the next deadline, or SteadyTime::max().
  SteadyTime EndOverdue(SteadyTime now, const absl::Status& unconfirmed, const absl::Status& not_taken);

  // Callbacks to run, with their results. The owner removes them.
  std::vector<Completion>& completions() { return completions_; }

 private:
  struct Waiting {
    v1::NewTask task;
    Call call;
  };
  struct Parked {
    std::deque<Waiting> tasks;
    absl::Status refusal;  // also for those that were never sent
  };
  struct Message {
    v1::EnqueueStreamRequest request;
    std::vector<Sent> tasks;
  };

  // Moves the lane's first tasks into the message. Returns false if that is full.
  static bool Fill(Lane& lane, size_t tasks_max, size_t* bytes, Message& message);
  // Parks the first tasks of the lane, as long as their groups are full.
  static void Park(Lane& lane);
  Lane& FindLane(std::string_view queue);
  void List(Lane& lane);
  void Return(Message& message);
  // Returns the next deadline of the tasks that stay.
  SteadyTime EndOverdueIn(std::deque<Waiting>& tasks, SteadyTime now, const absl::Status& unconfirmed,
                          const absl::Status& not_taken);
  void Complete(Call& call, absl::StatusOr<Enqueued> result);

  size_t calls_ = 0;
  size_t bytes_ = 0;
  std::map<std::string, std::unique_ptr<Lane>, std::less<>> lanes_;
  std::deque<Lane*> ready_;  // lanes that can send; they take turns
  uint64_t next_sequence_ = 1;
  uint64_t confirmed_through_ = 0;
  uint64_t confirmed_at_ = 0;  // Lamport time
  std::deque<std::unique_ptr<Message>> in_flight_;
  std::vector<std::unique_ptr<Message>> spare_;
  std::vector<Completion> completions_;
};

struct EnqueueBacklog::Lane {
  std::string queue;
  std::deque<Waiting> waiting;
  size_t sent = 0;                                 // its tasks in messages
  bool listed = false;                             // in ready_
  bool held = false;                               // its tasks have to wait
  std::set<std::string> keys;                      // the replace keys of its tasks in flight
  std::map<std::string, Parked> parked;            // by group; each that is kept back has an entry
  std::map<std::string, std::string> parked_keys;  // the group of the parked tasks with each replace key

  bool CanSend() const {
    if (held || waiting.empty()) return false;
    const std::string& key = waiting.front().task.replace_key();
    return !keys.contains(key) && !parked_keys.contains(key);
  }
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_PRODUCE_ENQUEUE_BACKLOG_H_
