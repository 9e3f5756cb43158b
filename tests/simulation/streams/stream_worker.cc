#include "tests/simulation/streams/stream_worker.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/unit/server/queue/machine_helper.h"

namespace fila::sim {
namespace {

constexpr Span kWorkerStep{20 * kMillisecond, 80 * kMillisecond};
constexpr double kWorkerStepsPerSecond = 20;
constexpr Span kFreeze{kSecond, 16 * kSecond};
constexpr absl::Duration kSettleTimeout = absl::Seconds(1);

}  // namespace

StreamWorker::StreamWorker(World* world, StreamHosts* hosts, WorkerHabits habits)
    : world_(world), hosts_(hosts), habits_(std::move(habits)) {
  StepLater();
}

void StreamWorker::StepLater() {
  world_->scheduler().After(kWorkerStep.Draw(&random()), [this] {
    if (world_->now() >= frozen_until_) Step();
    StepLater();
  });
}

void StreamWorker::Step() {
  if (stream_ != nullptr) Read();
  if (!connected()) Connect();
  if (connected() && host_->responds()) AnswerPing();
  for (auto& [token, job] : jobs_) {
    if (!job.waiting && job.done_at <= world_->now()) Settle(token, &job);
  }
  if (connected() && random().Chance(habits_.mishaps / kWorkerStepsPerSecond)) SufferMishap();
}

void StreamWorker::Connect() {
  const NodeId first = std::exchange(habits_.first_node, kNoNode);
  StreamHost* host = hosts_->At(first != kNoNode ? first : world_->AnyNode());
  if (host == nullptr) return;
  std::vector<TaskRef> held;
  held.reserve(jobs_.size());
  for (const auto& [token, job] : jobs_) held.push_back({.task_id = job.task_id, .token = token});
  host_ = host;
  stream_ = host->Open(habits_.terms, held);
  ++counts_.streams;
}

void StreamWorker::Read() {
  for (const v1::LeasedTask& task : stream_->unread.tasks()) {
    jobs_[task.lease_token()] = {.task_id = task.task_id(),
                                 .done_at = world_->now() + habits_.work.Draw(&random()),
                                 .nack = random().Chance(habits_.nack)};
    ++counts_.tasks;
  }
  for (const v1::EndedLease& ended : stream_->unread.ended()) {
    ++counts_.ended;
    const auto job = jobs_.find(ended.lease_token());
    if (job == jobs_.end() || job->second.tried || random().Chance(habits_.stubborn)) continue;
    job->second.done_at = world_->now();
    job->second.nack = true;
  }
  stream_->unread.Clear();
}

void StreamWorker::AnswerPing() {
  const Micros ping_after = absl::ToInt64Microseconds(api::kPingAfter);
  if (hosts_->checks().Silence(stream_->number) < ping_after + ping_delay_) return;
  hosts_->checks().OnHeard(stream_->number);
  // Mostly as late as a healthy worker can be, because that is where the node has the least time.
  const Micros latest = kHealthySilence - ping_after - kWorkerStep.high;
  ping_delay_ = random().Chance(habits_.late_pings) ? std::min(latest, random().Between(0, 3 * latest)) : 0;
}

void StreamWorker::Settle(uint64_t token, Job* job) {
  const bool on_stream = !job->tried && connected() && host_->responds() && random().Chance(habits_.on_stream);
  StreamHost* host = on_stream ? host_ : hosts_->At(world_->AnyNode());
  if (host == nullptr) return;
  job->tried = job->waiting = true;
  hosts_->checks().OnSettling(token);
  if (on_stream) host->Free(stream_, {.task_id = job->task_id, .token = token});
  const storage::v1::Command command = job->nack ? queue::testing::Nack(job->task_id, token, 0, kStreamQueue)
                                                 : queue::testing::Ack(job->task_id, token, kStreamQueue);
  host->Submit(command.SerializeAsString(), kSettleTimeout, [this, token](const CallOutcome& outcome) {
    if (outcome.end == CallEnd::kDone) {
      hosts_->checks().OnSettled(token);
      jobs_.erase(token);
    } else if (const auto open = jobs_.find(token); open != jobs_.end()) {
      open->second.waiting = false;
    }
  });
}

void StreamWorker::SufferMishap() {
  const auto note = [this](const char* what) {
    world_->Note(kNoNode, [&] { return absl::StrCat("the worker of stream ", stream_->number, " ", what); });
  };
  if (random().Chance(0.3)) {
    note("freezes");
    frozen_until_ = world_->now() + kFreeze.Draw(&random());
    return;
  }
  const bool dies = random().Chance(0.4);
  note(dies ? "dies, and another one starts" : "leaves it");
  if (dies) jobs_.clear();
  // A new stream can ask for fewer tasks than it brings along.
  if (random().Chance(0.3)) habits_.terms.concurrency = static_cast<uint32_t>(random().Between(1, 3));
  // If the machine or its link is gone, the node sees only silence.
  if (random().Chance(0.5)) host_->Close(stream_);
  stream_ = nullptr;
}

}  // namespace fila::sim
