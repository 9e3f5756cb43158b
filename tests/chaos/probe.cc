#include "tests/chaos/probe.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_split.h"
#include "tests/chaos/caller.h"
#include "tests/chaos/clients.h"

namespace fila::chaos {
namespace {

constexpr absl::Duration kInterval = absl::Milliseconds(10);
constexpr absl::Duration kTimeout = absl::Seconds(10);
static_assert(kTimeout < kRemembered);
// Reached after several seconds without a confirmation. The probe then sends nothing new until calls end.
constexpr size_t kOutstandingMax = 500;

void Record(const absl::StatusOr<client::Enqueued>& result, TaskNumber task, Call call, Ledger* ledger) {
  call.end = Now();
  if (result.ok()) {
    // The library retries by itself, so a duplicate may repeat a call that only the library knows.
    if (result->receipt.duplicate()) ledger->Add(task, call);
    call.answer = result->receipt.duplicate() ? Answer::kDoneBefore : Answer::kDone;
    call.epoch = ParseEpoch(result->receipt.epoch()).value_or(Epoch());
    call.index = result->receipt.index();
  } else if (!client::OutcomeUnknown(result.status())) {
    call.answer = Answer::kRefused;
  }
  ledger->Add(task, call);
}

}  // namespace

void Silence::Start(absl::Time now) {
  const std::lock_guard lock(mutex_);
  last_ = now;
  longest_ = absl::ZeroDuration();
}

void Silence::Heard(absl::Time now) {
  const std::lock_guard lock(mutex_);
  longest_ = std::max(longest_, now - last_);
  last_ = std::max(last_, now);
}

absl::Duration Silence::Longest(absl::Time now) const {
  const std::lock_guard lock(mutex_);
  return std::max(longest_, now - last_);
}

absl::Time Silence::last_heard() const {
  const std::lock_guard lock(mutex_);
  return last_;
}

Probe::Probe(const testing::Cluster& cluster, Ledger* ledger) : ledger_(ledger) {
  client::Options options;
  options.servers = absl::StrSplit(cluster.addresses(), ',');
  options.timeout = kTimeout;
  options.outstanding_calls_max = kOutstandingMax;
  client_ = std::make_unique<client::Client>(std::move(options));
  thread_ = std::jthread([this](const std::stop_token& stop) { Run(stop); });
}

void Probe::Stop() {
  thread_ = std::jthread();
  client_.reset();
}

void Probe::Run(const std::stop_token& stop) {
  while (Pause(stop, kInterval)) Send();
}

void Probe::Send() {
  const TaskNumber number = ledger_->NewTask();
  const std::string& queue = BusyQueues()[number % BusyQueues().size()];
  v1::NewTask task = MakeTask(queue, number);
  const Call call = {.kind = Kind::kEnqueue, .start = Now(), .content = ContentOf(queue, task.payload())};
  // Refused while too many calls wait. One of those will end the silence.
  (void)client_->EnqueueAsync(queue, std::move(task), [this, number, call](absl::StatusOr<client::Enqueued> result) {
    if (result.ok()) silence_.Heard(Now());
    if (!result.ok()) ++failures_;
    Record(result, number, call, ledger_);
  });
}

}  // namespace fila::chaos
