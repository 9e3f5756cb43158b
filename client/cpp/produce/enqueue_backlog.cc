#include "client/cpp/produce/enqueue_backlog.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace fila::client {
namespace {

constexpr size_t kMessageBytesMax = size_t{1} << 20;  // a larger message would delay others
constexpr size_t kIdleLanesMax = 64;                  // kept for reuse
constexpr size_t kSpareMessagesMax = 8;               // kept for reuse

}  // namespace

void EnqueueBacklog::Add(std::string_view queue, v1::NewTask task, Call call) {
  ++calls_;
  bytes_ += call.bytes;
  Lane& lane = FindLane(queue);
  lane.waiting.push_back({.task = std::move(task), .call = std::move(call)});
  List(lane);
}

EnqueueBacklog::Lane& EnqueueBacklog::FindLane(std::string_view queue) {
  if (queue.empty()) queue = "default";  // one queue has one lane, or its tasks would have no order
  auto lane = lanes_.find(queue);
  if (lane == lanes_.end()) {
    lane = lanes_.emplace(std::string(queue), std::make_unique<Lane>()).first;
    lane->second->queue = queue;
  }
  return *lane->second;
}

void EnqueueBacklog::Park(Lane& lane) {
  for (; !lane.parked.empty() && !lane.waiting.empty(); lane.waiting.pop_front()) {
    const v1::NewTask& task = lane.waiting.front().task;
    const auto parked = lane.parked.find(task.group());
    if (parked == lane.parked.end() || lane.keys.contains(task.replace_key())) return;
    if (!task.replace_key().empty()) {
      const std::string& owner = lane.parked_keys.try_emplace(task.replace_key(), task.group()).first->second;
      if (owner != task.group()) return;
    }
    lane.waiting.front().call.refusal = parked->second.refusal;
    parked->second.tasks.push_back(std::move(lane.waiting.front()));
  }
}

void EnqueueBacklog::List(Lane& lane) {
  Park(lane);
  // Returning or parking tasks can change which one is first.
  if (lane.listed && !lane.CanSend()) {
    std::erase(ready_, &lane);
    lane.listed = false;
  }
  if (lane.listed || !lane.CanSend()) return;
  lane.listed = true;
  ready_.push_back(&lane);
}

const v1::EnqueueStreamRequest* EnqueueBacklog::Compose(size_t tasks_max) {
  if (spare_.empty()) spare_.push_back(std::make_unique<Message>());
  Message& message = *in_flight_.emplace_back(std::move(spare_.back()));
  spare_.pop_back();
  message.request.set_sequence(next_sequence_++);
  message.request.set_per_task(true);
  size_t bytes = 0;
  for (bool more = true; more && !ready_.empty();) {
    Lane& lane = *ready_.front();
    const size_t before = message.tasks.size();
    more = Fill(lane, tasks_max, &bytes, message);
    if (message.tasks.size() == before) break;  // it keeps its turn
    ready_.pop_front();
    lane.listed = false;
    List(lane);
  }
  const bool several = message.tasks.front().lane != message.tasks.back().lane;
  message.request.set_queue(several ? "-" : message.tasks.front().lane->queue);
  for (size_t i = 0; several && i < message.tasks.size(); ++i) {
    message.request.mutable_tasks(static_cast<int>(i))->set_queue(message.tasks[i].lane->queue);
  }
  return &message.request;
}

bool EnqueueBacklog::Fill(Lane& lane, size_t tasks_max, size_t* bytes, Message& message) {
  for (; lane.CanSend(); Park(lane)) {
    Waiting& next = lane.waiting.front();
    *bytes += next.call.bytes + lane.queue.size();
    if (message.tasks.size() == tasks_max || (*bytes > kMessageBytesMax && !message.tasks.empty())) return false;
    if (!next.task.replace_key().empty()) lane.keys.insert(next.task.replace_key());
    *message.request.add_tasks() = std::move(next.task);
    message.tasks.push_back({.call = std::move(next.call), .lane = &lane});
    ++lane.sent;
    lane.waiting.pop_front();
  }
  return true;
}

EnqueueBacklog::Sent* EnqueueBacklog::Find(const v1::EnqueueStreamResult& result) {
  if (in_flight_.empty() || result.sequence() < in_flight_.front()->request.sequence()) return nullptr;
  const uint64_t ahead = result.sequence() - in_flight_.front()->request.sequence();
  if (ahead >= in_flight_.size() || result.position() >= in_flight_[ahead]->tasks.size()) return nullptr;
  Sent& sent = in_flight_[ahead]->tasks[result.position()];
  return sent.finished || sent.again ? nullptr : &sent;
}

const std::string* EnqueueBacklog::Hold(const Sent& sent) {
  Lane& lane = *sent.lane;
  if (std::exchange(lane.held, true)) return nullptr;
  std::erase(ready_, &lane);
  lane.listed = false;
  return &lane.queue;
}

void EnqueueBacklog::Release(const std::string& queue) {
  Lane& lane = FindLane(queue);
  lane.held = false;
  List(lane);
}

std::optional<std::string> EnqueueBacklog::HoldGroup(const v1::EnqueueStreamResult& result,
                                                     const absl::Status& refusal) {
  Message& message = *in_flight_[result.sequence() - in_flight_.front()->request.sequence()];
  Lane& lane = *message.tasks[result.position()].lane;
  const std::string& group = message.request.tasks(static_cast<int>(result.position())).group();
  if (!lane.parked.try_emplace(group, Parked{.tasks = {}, .refusal = refusal}).second) return std::nullopt;
  List(lane);
  return group;
}

void EnqueueBacklog::ReleaseGroup(const std::string& queue, const std::string& group) {
  Lane& lane = FindLane(queue);
  std::deque<Waiting>& parked = lane.parked[group].tasks;
  lane.waiting.insert(lane.waiting.begin(), std::make_move_iterator(parked.begin()),
                      std::make_move_iterator(parked.end()));
  lane.parked.erase(group);
  std::erase_if(lane.parked_keys, [&group](const auto& key) { return key.second == group; });
  List(lane);
}

std::vector<EnqueueBacklog::Sent*> EnqueueBacklog::Unfinished() {
  std::vector<Sent*> unfinished;
  for (const auto& message : in_flight_) {
    for (Sent& sent : message->tasks) {
      if (!sent.finished) unfinished.push_back(&sent);
    }
  }
  return unfinished;
}

void EnqueueBacklog::Finish(Sent& sent, absl::StatusOr<Enqueued> result) {
  sent.finished = true;
  Complete(sent.call, std::move(result));
}

void EnqueueBacklog::Complete(Call& call, absl::StatusOr<Enqueued> result) {
  completions_.push_back({std::move(call.done), std::move(result)});
  bytes_ -= call.bytes;
  --calls_;
}

void EnqueueBacklog::Confirm(uint64_t through_sequence, uint64_t lamport) {
  if (through_sequence <= confirmed_through_) return;
  confirmed_through_ = through_sequence;
  confirmed_at_ = lamport;
}

void EnqueueBacklog::DropConfirmed(size_t kept) {
  while (in_flight_.size() > kept && in_flight_.front()->request.sequence() <= confirmed_through_) {
    std::unique_ptr<Message> message = std::move(in_flight_.front());
    in_flight_.pop_front();
    for (size_t i = 0; i < message->tasks.size(); ++i) {
      Sent& sent = message->tasks[i];
      if (sent.finished || sent.again) continue;
      Enqueued enqueued{.receipt = {}, .lamport = confirmed_at_};
      enqueued.receipt.set_task_id(message->request.tasks(static_cast<int>(i)).task_id());
      Finish(sent, std::move(enqueued));
    }
    Return(*message);
    if (spare_.size() < kSpareMessagesMax) {
      message->request.Clear();
      message->tasks.clear();
      spare_.push_back(std::move(message));
    }
  }
}

void EnqueueBacklog::ReturnAll() {
  for (Sent* sent : Unfinished()) sent->call.maybe_done = true;
  for (; !in_flight_.empty(); in_flight_.pop_back()) Return(*in_flight_.back());
}

void EnqueueBacklog::Return(Message& message) {
  for (size_t i = message.tasks.size(); i-- > 0;) {
    Sent& sent = message.tasks[i];
    Lane& lane = *sent.lane;
    v1::NewTask& task = *message.request.mutable_tasks(static_cast<int>(i));
    if (!lane.keys.empty()) lane.keys.erase(task.replace_key());
    task.clear_queue();
    if (!sent.finished) {
      const auto parked = lane.parked.find(task.group());
      const bool parks = parked != lane.parked.end();
      if (parks && !task.replace_key().empty()) lane.parked_keys.try_emplace(task.replace_key(), task.group());
      (parks ? parked->second.tasks : lane.waiting).push_front({.task = std::move(task), .call = std::move(sent.call)});
    }
    --lane.sent;
    if (i > 0 && message.tasks[i - 1].lane == &lane) continue;
    List(lane);
    const bool idle = lane.sent == 0 && lane.waiting.empty() && !lane.held && lane.parked.empty();
    if (idle && lanes_.size() > kIdleLanesMax) lanes_.erase(lanes_.find(lane.queue));
  }
}

SteadyTime EnqueueBacklog::EndOverdue(SteadyTime now, const absl::Status& unconfirmed, const absl::Status& not_taken) {
  SteadyTime next = SteadyTime::max();
  for (Sent* sent : Unfinished()) {
    if (sent->call.deadline > now) {
      next = std::min(next, sent->call.deadline);
    } else {
      Finish(*sent, unconfirmed);
    }
  }
  for (const auto& [queue, lane] : lanes_) {
    next = std::min(next, EndOverdueIn(lane->waiting, now, unconfirmed, not_taken));
    for (auto& [group, parked] : lane->parked) {
      next = std::min(next, EndOverdueIn(parked.tasks, now, unconfirmed, not_taken));
    }
    List(*lane);
  }
  return next;
}

SteadyTime EnqueueBacklog::EndOverdueIn(std::deque<Waiting>& tasks, SteadyTime now, const absl::Status& unconfirmed,
                                        const absl::Status& not_taken) {
  SteadyTime next = SteadyTime::max();
  std::deque<Waiting> kept;
  for (Waiting& waiting : tasks) {
    if (waiting.call.deadline > now) {
      next = std::min(next, waiting.call.deadline);
      kept.push_back(std::move(waiting));
    } else {
      const absl::Status& refusal = waiting.call.refusal;
      Complete(waiting.call, waiting.call.maybe_done ? unconfirmed : refusal.ok() ? not_taken : refusal);
    }
  }
  tasks.swap(kept);
  return next;
}

}  // namespace fila::client
