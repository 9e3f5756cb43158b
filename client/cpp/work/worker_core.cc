#include "client/cpp/work/worker_core.h"

#include <unistd.h>

#include <algorithm>
#include <optional>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "client/cpp/base/process.h"
#include "client/cpp/base/warning_log.h"
#include "client/cpp/work/outcome_text.h"
#include "client/cpp/work/policy.h"
#include "client/cpp/work/settle_pipeline.h"
#include "client/cpp/work/worker_info.h"
#include "common/proto/proto_time.h"
#include "common/text/plural.h"

namespace fila::client {
namespace {

using std::chrono::steady_clock;

constexpr int kLeasesOfCallMax = 1000;                      // queue.proto
constexpr int kUnsettledMax = 5000;                         // unfinished acks at which handlers start to wait
constexpr absl::Duration kPollWaitMax = absl::Seconds(30);  // longer waits take several polls

// Adds a name such as "host7-4242". The cluster keeps tasks that may kill a worker apart by these names, and takes all
// workers without one for the same.
WorkerOptions WithName(WorkerOptions options) {
  if (!options.worker_id.empty()) return options;
  options.worker_id = absl::StrCat(OwnWorkerInfo().host(), "-", getpid());
  return options;
}

WorkerOptions WithLog(WorkerOptions options, const std::function<void(const std::string&)>& of_client) {
  if (options.log == nullptr) options.log = of_client;
  return options;
}

SettledCallback OneAtATime(SettledCallback settled) {
  if (settled == nullptr) return nullptr;
  return [settled = std::move(settled), mutex = std::make_shared<std::mutex>()](
             const v1::LeasedTask& task, const Verdict& verdict, const Settlement& settlement) {
    const std::lock_guard one(*mutex);
    settled(task, verdict, settlement);
  };
}

// With these options, the worker would stay alive and never take a task.
bool TakesNothing(const WorkerOptions& options) {
  return options.parallelism < 1 || options.dequeues < 1 || options.prefetch == -options.parallelism;
}

// An ack also counts after its lease, unless the task was leased again or cancelled. Only a node knows that.
bool IsAcked(const Verdict& verdict, Interruption interruption) {
  return verdict.kind == Verdict::Kind::kAck && interruption != Interruption::kTimedOut;
}

}  // namespace

WorkerCore::WorkerCore(Client& client, WorkerOptions options, bool stoppable, SettledCallback settled)
    : client_(client, Client::Sharing{}),
      options_(WithName(WithLog(std::move(options), client.log_))),
      stoppable_(stoppable),
      settled_(OneAtATime(std::move(settled))),
      short_reserve_(std::make_unique<ShortReserve>(static_cast<uint64_t>(options_.parallelism))),
      slow_group_(options_.parallelism),
      idle_since_(steady_clock::now()),
      pending_(std::make_shared<PendingCalls>()),
      leases_(std::make_unique<LeaseKeeper>(client_, options_)) {
  const SendPart send = [this](Part part) {
    const absl::StatusOr<ClientParts*> parts = client_.parts();
    if (!parts.ok()) return std::move(part.done)(parts.status());
    part.done = [done = std::move(part.done)](absl::StatusOr<v1::SettleResult> result) mutable {
      CallBack(std::move(done), std::move(result));
    };
    SettlementsOf(**parts).Send(options_.queue, std::move(part));
  };
  settler_ = std::make_unique<Settler>(client_, send, options_, *leases_, *pending_,
                                       std::bind_front(&WorkerCore::OnSettled, this));
  desk_ = std::make_shared<HandlerDesk>(client_, options_.queue, leases_.get());
}

void WorkerCore::Start(HandlerThread::Handler handler) {
  Lock lock(mutex_);
  watchdog_ = std::thread([this] {
    WatchHandlers();
    WatchSettlements();
    if (settled_ == nullptr) LogEnd();
  });
  if (handler == nullptr) return Fail(absl::InvalidArgumentError("the handler is null"));
  if (TakesNothing(options_)) {
    return Fail(absl::InvalidArgumentError("parallelism and dequeues must be at least 1, and prefetch at least 0"));
  }
  StartThreads(std::move(handler));
  Poll(lock);
}

void WorkerCore::StartThreads(HandlerThread::Handler handler) {
  const auto shared = std::make_shared<const HandlerThread::Handler>(std::move(handler));
  for (int i = 0; i < options_.parallelism; ++i) {
    const auto one = std::make_shared<HandlerThread>(shared);
    try {
      one->thread = std::thread([this, one] { HandleTasks(*one); });
    } catch (const std::system_error& error) {
      return Fail(absl::ResourceExhaustedError(absl::StrCat("parallelism: the system refused thread ", i + 1, " of ",
                                                            options_.parallelism, ": ", error.what())));
    }
    threads_.push_back(one);
  }
}

void WorkerCore::Log(const std::string& text) const {
  WriteLog(options_.log,
           absl::StrCat("the worker of queue ", options_.queue.empty() ? "default" : options_.queue, " ", text));
}

void WorkerCore::LogEnd() {
  Lock lock(mutex_);
  const absl::Status failure = failure_;
  const uint64_t left_leased = left_leased_;
  lock.unlock();
  if (left_leased > 0)
    Log(absl::StrCat("could not return ", NumberOf(left_leased, "task, which waits until its lease expires",
                                                   "tasks, which wait until their leases expire")));
  if (!failure.ok()) Log(absl::StrCat("has ended: ", failure.message()));
}

void WorkerCore::Finish() {
  Stop();
  {
    Lock lock(mutex_);
    ended_.wait(lock, [this] { return Ended(); });
  }
  watchdog_.join();
  desk_->Close();
  if (settled_ != nullptr && !awaited_) LogEnd();
  for (const auto& one : threads_) one->abandoned() ? one->thread.detach() : one->thread.join();
}

void WorkerCore::Pause() {
  Lock lock(mutex_);
  paused_ = true;
  takes_one_ = false;
  ReturnReadyTasks(lock);
}

void WorkerCore::Resume() {
  Lock lock(mutex_);
  takes_one_ = false;
  if (!std::exchange(paused_, false)) return;
  idle_since_ = steady_clock::now();
  Poll(lock);
}

void WorkerCore::TakeOne() {
  Lock lock(mutex_);
  if (!paused_ || std::exchange(takes_one_, true)) return;
  idle_since_ = steady_clock::now();
  Poll(lock);
}

absl::Status WorkerCore::Wait() {
  Lock lock(mutex_);
  awaited_ = true;
  ended_.wait(lock, [this] { return Ended(); });
  return failure_;
}

uint64_t WorkerCore::handled() const {
  std::lock_guard lock(mutex_);
  return handled_;
}

uint64_t WorkerCore::returned() const {
  std::lock_guard lock(mutex_);
  return returned_;
}

uint64_t WorkerCore::left_leased() const {
  std::lock_guard lock(mutex_);
  return left_leased_;
}

bool WorkerCore::Ended() const {
  return stopping_ && polls_.empty() && ready_.empty() && running_ == 0 && unsettled_ == 0;
}

void WorkerCore::LeaveUnsettled() {
  if (unsettled_-- == kUnsettledMax) ready_changed_.notify_all();
  NotifyIfEnded();
}

void WorkerCore::NotifyIfEnded() {
  if (!Ended()) return;
  ended_.notify_all();
  ready_changed_.notify_all();
  watchdog_wake_.notify_all();
}

std::optional<v1::DequeueRequest> WorkerCore::NextPoll() const {
  const size_t polls_max = flowing_ ? static_cast<size_t>(options_.dequeues) : 1;
  if (stopping_ || group_snoozes_ > 0 || polls_.size() >= polls_max) return std::nullopt;
  if (paused_ && (!takes_one_ || !polls_.empty())) return std::nullopt;
  // Later tasks would overtake those that go back.
  if (returning_ > 0 || steady_clock::now() >= short_reserve_->deadline()) return std::nullopt;
  const Wanted wanted =
      TasksWanted(static_cast<uint64_t>(options_.parallelism), ready_.size() + static_cast<uint64_t>(running_) + asked_,
                  short_reserve_->Limit(static_cast<uint64_t>(options_.prefetch)));
  const uint64_t slots = wanted.max_tasks - wanted.prefetch;
  uint64_t tasks = paused_ ? std::min<uint64_t>(wanted.max_tasks, 1) : wanted.max_tasks;
  if (options_.tasks_max > 0) tasks = std::min(tasks, options_.tasks_max - taken_ - asked_);
  if (tasks == 0 || (awaits_slot_ && slots == 0)) return std::nullopt;
  v1::DequeueRequest request;
  request.set_queue(options_.queue);
  request.set_max_tasks(static_cast<uint32_t>(tasks));
  request.set_prefetch(static_cast<uint32_t>(tasks - std::min(tasks, slots)));
  request.set_worker_id(options_.worker_id);
  *request.mutable_worker_info() = OwnWorkerInfo();
  *request.mutable_lease_duration() = ToProto(options_.lease_duration);
  if (!polls_.empty()) return request;  // one waiting dequeue is enough
  absl::Duration wait = options_.wait;
  if (options_.when_empty == WorkerOptions::WhenEmpty::kEnd) {
    wait -= absl::FromChrono(steady_clock::now() - idle_since_);
  }
  *request.mutable_wait() = ToProto(std::clamp(wait, absl::ZeroDuration(), kPollWaitMax));
  return request;
}

// NextPoll, unless it has to wait for acks (work/slow_group.h). Then OnSettled or the watchdog polls again.
std::optional<v1::DequeueRequest> WorkerCore::AdmitPoll(Lock& lock) {
  std::optional<v1::DequeueRequest> request = NextPoll();
  if (!request || request->prefetch() > 0) {
    slow_group_.Withdraw();
    return request;
  }
  const bool waited = slow_group_.waits();
  request->set_max_tasks(slow_group_.Admit(request->max_tasks(), steady_clock::now()));
  if (request->max_tasks() > 0) return request;
  if (!waited) {
    watchdog_wake_.notify_all();
    HurryAcks(lock);
  }
  return std::nullopt;
}

void WorkerCore::HurryAcks(Lock& lock) {
  lock.unlock();
  if (const absl::StatusOr<ClientParts*> parts = client_.parts(); parts.ok()) {
    SettlementsOf(**parts).Hurry(options_.queue);
  }
  lock.lock();
}

void WorkerCore::Poll(Lock& lock) {
  while (std::optional<v1::DequeueRequest> request = AdmitPoll(lock)) {
    const uint32_t want = request->max_tasks();
    const uint32_t prefetch = request->prefetch();
    const uint64_t poll = ++last_poll_;
    polls_[poll] = nullptr;
    asked_ += want;
    lock.unlock();
    CancelCall cancel = client_.DequeueUnlessHeld(
        *std::move(request),
        [this, poll, want, prefetch](absl::StatusOr<v1::DequeueResponse> response) {
          OnTasks(poll, want, prefetch, std::move(response));
        },
        [this] { return leases_->HasLateAck(); });
    lock.lock();
    const auto begun = polls_.find(poll);
    if (begun == polls_.end()) continue;  // the answer has already come
    if (stopping_) cancel();
    begun->second = std::move(cancel);
  }
}

void WorkerCore::OnTasks(uint64_t poll, uint32_t asked, uint32_t prefetch,
                         absl::StatusOr<v1::DequeueResponse> response) {
  Lock lock(mutex_);
  ++unsettled_;  // until this function returns: the worker must not end while the lock is released below
  polls_.erase(poll);
  asked_ -= asked;
  const int tasks = response.ok() ? response->tasks_size() : 0;
  flowing_ = static_cast<uint32_t>(tasks) == asked;
  awaits_slot_ = tasks == 0 || poll <= last_outdated_poll_ || response->tasks(tasks - 1).last_attempt();
  if (tasks == 0) {
    OnNoTasks(poll, asked - prefetch, response);
  } else {
    Keep(poll, *response, lock);
  }
  Poll(lock);
  LeaveUnsettled();
}

// Passes the tasks to the handlers, or returns them.
void WorkerCore::Keep(uint64_t poll, v1::DequeueResponse& response, Lock& lock) {
  const auto tasks = static_cast<uint64_t>(response.tasks_size());
  const v1::LeasedTask& least_patient = *std::ranges::min_element(response.tasks(), {}, PatienceOf);
  const auto wait = absl::ToChronoNanoseconds(WaitMax(least_patient));
  idle_since_ = steady_clock::now();
  taken_ += tasks;
  short_reserve_->Took(tasks, absl::ToChronoNanoseconds(PatienceOf(least_patient)));
  std::deque<v1::LeasedTask> unwanted;
  for (v1::LeasedTask& task : *response.mutable_tasks()) {
    leases_->Add(task);
    const bool wanted = !dropping_ && poll > last_outdated_poll_ && (!paused_ || std::exchange(takes_one_, false));
    (wanted ? ready_ : unwanted).push_back(std::move(task));
    ready_changed_.notify_one();
  }
  // Tasks that have a place get no deadline, however long their threads take to wake up.
  if (std::ssize(ready_) > (MayBegin() ? options_.parallelism - running_ : 0)) {
    if (idle_since_ + wait < short_reserve_->deadline()) watchdog_wake_.notify_all();
    short_reserve_->Expect(ready_.size(), idle_since_, wait);
  }
  ReturnTasks(unwanted, lock);
}

void WorkerCore::OnNoTasks(uint64_t poll, uint32_t slots, const absl::StatusOr<v1::DequeueResponse>& response) {
  if (stopping_) return;
  if (!response.ok()) {
    if (GivesUp(response.status())) Fail(response.status());
    return;
  }
  // The queue does not count as empty if the reserve has gone back meanwhile, or a task may wait there for a slot.
  if (poll <= last_outdated_poll_ || slots == 0) return;
  const absl::Duration idle = absl::FromChrono(steady_clock::now() - idle_since_);
  const bool over = idle >= options_.wait - absl::Milliseconds(1);
  if (options_.when_empty == WorkerOptions::WhenEmpty::kEnd && over && (!paused_ || takes_one_)) stopping_ = true;
}

bool WorkerCore::GivesUp(const absl::Status& failure) const {
  return options_.when_empty == WorkerOptions::WhenEmpty::kEnd || !IsTemporary(failure);
}

bool WorkerCore::MayBegin() const { return group_snoozes_ == 0 && unsettled_ < kUnsettledMax; }

void WorkerCore::HandleTasks(HandlerThread& self) {
  Lock lock(mutex_);
  while (true) {
    ready_changed_.wait(lock, [this] { return Ended() || (!ready_.empty() && MayBegin()); });
    if (ready_.empty()) return;
    const TimePoint began = steady_clock::now();
    if (began >= short_reserve_->deadline()) {  // the watchdog can be late
      ReturnLateReserve(lock);
      continue;
    }
    if (leases_->Overdue(ready_.front())) {
      ReturnOverdueTasks(lock);
      continue;
    }
    short_reserve_->Began();
    self.Begin(std::move(ready_.front()));
    ready_.pop_front();
    slow_group_.Began(self.task(), began);
    ++running_;
    ++handled_;
    const std::stop_token stop = stoppable_ ? leases_->Begin(self.task()) : std::stop_token();
    lock.unlock();
    std::optional<HandlerThread::Outcome> outcome = self.Run(stop);
    if (!outcome) return;  // abandoned, so `this` may be gone
    const TimePoint ended = steady_clock::now();
    // A handler without a token has done all its work, so the node decides whether that was in time.
    const Interruption interruption = stoppable_ ? leases_->End(self.task()) : Interruption::kNone;
    // Otherwise the line about the attempt's end has the reason.
    if (outcome->threw && (settled_ != nullptr || stop.stop_requested()))
      settler_->Log(self.task(), outcome->verdict.reason);
    // Only the end of the grace period stops a handler while its attempt goes on.
    if (stop.stop_requested() && interruption == Interruption::kNone) outcome->verdict = StoppedVerdict();
    lock.lock();
    if (outcome->verdict.passed_over) {
      --handled_;
      --taken_;
    }
    if (options_.tasks_max > 0 && handled_ >= options_.tasks_max) stopping_ = true;
    slow_group_.Ended(self.task(), ended - began, ended,
                      IsAcked(outcome->verdict, interruption) && outcome->verdict.follow_ups.empty());
    EndAttempt(self.Take(), std::move(outcome->verdict), interruption, lock);
    short_reserve_->Handled(steady_clock::now() - began);
  }
}

void WorkerCore::EndAttempt(v1::LeasedTask task, Verdict verdict, Interruption interruption, Lock& lock) {
  if (verdict.kind != Verdict::Kind::kSnooze) verdict.whole_group = false;
  if (verdict.whole_group) ++group_snoozes_;
  const bool acks = IsAcked(verdict, interruption);
  if (acks) leases_->ExpectAck(task);
  --running_;
  ++unsettled_;
  idle_since_ = steady_clock::now();
  Poll(lock);
  lock.unlock();
  if (acks || interruption == Interruption::kNone) {
    settler_->Settle(std::move(task), std::move(verdict));
  } else {
    // A nack could come before the cluster notices the time limit, and the history would not say "timed out".
    OnSettled(task, verdict, {.status = v1::ACK_STATUS_STALE_LEASE, .interruption = interruption});
  }
  lock.lock();
  if (acks && slow_group_.waits()) HurryAcks(lock);  // the wait may have begun before this ack was in the pipeline
}

void WorkerCore::OnSettled(const v1::LeasedTask& task, const Verdict& verdict, const Settlement& settlement) {
  if (settled_ != nullptr) {
    CallBack(settled_, task, verdict, settlement);
  } else if (const std::string text = DescribeOutcome(task, verdict, settlement); !text.empty()) {
    settler_->Log(task, text);
  }
  leases_->Remove(task);
  Lock lock(mutex_);
  if (dropping_ && verdict.kind == Verdict::Kind::kAck && !settlement.status.ok()) {
    failure_.Update(
        absl::UnavailableError("the worker stopped before all its acks were confirmed, so tasks may run again"));
  }
  if (slow_group_.Answered(task)) Poll(lock);
  if (verdict.whole_group) {
    --group_snoozes_;
    const auto held = std::stable_partition(ready_.begin(), ready_.end(), [&task](const v1::LeasedTask& other) {
      return task.group().empty() || other.group() != task.group();
    });
    const std::deque<v1::LeasedTask> tasks(std::make_move_iterator(held), std::make_move_iterator(ready_.end()));
    ready_.erase(held, ready_.end());
    ready_changed_.notify_all();
    ReturnTasks(tasks, lock);
    Poll(lock);
  }
  LeaveUnsettled();
}

void WorkerCore::ReturnOverdueTasks(Lock& lock) {
  const auto first = std::stable_partition(ready_.begin(), ready_.end(),
                                           [this](const v1::LeasedTask& task) { return !leases_->Overdue(task); });
  std::deque<v1::LeasedTask> overdue(std::make_move_iterator(first), std::make_move_iterator(ready_.end()));
  ready_.erase(first, ready_.end());
  ReturnTasks(overdue, lock);
}

void WorkerCore::ReturnLateReserve(Lock& lock) {
  short_reserve_->Returned();
  if (!ready_.empty()) last_outdated_poll_ = last_poll_;
  awaits_slot_ = true;
  ReturnReadyTasks(lock);
  Poll(lock);
}

void WorkerCore::ReturnReadyTasks(Lock& lock) { ReturnTasks(std::exchange(ready_, {}), lock); }

void WorkerCore::ReturnTasks(const std::deque<v1::LeasedTask>& tasks, Lock& lock) {
  taken_ -= tasks.size();
  std::vector<v1::NackRequest> requests;
  for (const v1::LeasedTask& task : tasks) {
    if (requests.empty() || requests.back().leases_size() == kLeasesOfCallMax) {
      requests.emplace_back().set_queue(options_.queue);
      requests.back().set_not_begun(true);
    }
    *requests.back().add_leases() = LeaseOf(task);
    leases_->Remove(task);
  }
  if (requests.empty()) return;
  unsettled_ += static_cast<int>(requests.size());
  returning_ += static_cast<int>(requests.size());
  lock.unlock();
  for (const v1::NackRequest& request : requests) ReturnLeases(request);
  lock.lock();
}

// Retries while no majority answers. Otherwise, nobody would get these tasks before their leases expire.
void WorkerCore::ReturnLeases(const v1::NackRequest& request) {
  auto on_answer = [this, request](const absl::StatusOr<v1::NackResponse>& response) {
    Lock lock(mutex_);
    if (response.ok()) {
      returned_ += static_cast<uint64_t>(
          std::count_if(response->results().begin(), response->results().end(),
                        [](const v1::NackResult& result) { return result.status() == v1::ACK_STATUS_OK; }));
    } else if (!hurried_ && !pending_->given_up() && IsTemporary(response.status())) {
      lock.unlock();
      return ReturnLeases(request);
    } else {
      left_leased_ += static_cast<uint64_t>(request.leases_size());
    }
    --returning_;
    Poll(lock);
    LeaveUnsettled();
  };
  client_.NackAsync(request, pending_->Add<v1::NackResponse>(std::move(on_answer)));
}

}  // namespace fila::client
