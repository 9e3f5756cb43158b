#include "tests/chaos/streamers.h"

#include <algorithm>
#include <chrono>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <stop_token>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/proto/proto_time.h"
#include "tests/chaos/caller.h"
#include "tests/chaos/clients.h"

namespace fila::chaos {
namespace {

constexpr int kFirstStreamer = 100;  // in printed histories, apart from the other clients
constexpr uint32_t kStreamConcurrency = 6;
constexpr absl::Duration kStreamerStep = absl::Milliseconds(20);
// A stream's deadline. So tasks move without a fault too, and nobody waits long for a frozen node.
constexpr int64_t kStreamSecondsMin = 8;
constexpr int64_t kStreamSecondsMax = 20;
constexpr double kLongShare = 0.15;  // of tasks
constexpr absl::Duration kOutlasting = absl::Milliseconds(4500);
static_assert(kOutlasting > kLease);

// One Consume call, with a thread that reads it.
class ConsumeStream {
 public:
  struct Arrival {
    absl::Time at;
    v1::ConsumeResponse response;
  };

  ConsumeStream(v1::QueueService::Stub& stub, absl::Duration lifetime, const std::stop_token& stop)
      : on_stop_(stop, Canceller{&context_}) {
    context_.set_deadline(std::chrono::system_clock::now() + absl::ToChronoMilliseconds(lifetime));
    stream_ = stub.Consume(&context_);
    reader_ = std::jthread([this] {
      for (v1::ConsumeResponse response; stream_->Read(&response);) {
        const std::lock_guard lock(mutex_);
        arrived_.push_back({Now(), response});
      }
      over_ = true;
    });
  }

  // If this fails, the stream is over.
  void Write(const v1::ConsumeRequest& request) { stream_->Write(request); }
  // Nothing more arrives.
  bool over() const { return over_; }
  std::vector<Arrival> Take() {
    const std::lock_guard lock(mutex_);
    return std::exchange(arrived_, {});
  }
  // Once it is over.
  grpc::Status Finish() { return stream_->Finish(); }

 private:
  struct Canceller {
    void operator()() const { context->TryCancel(); }
    grpc::ClientContext* context;
  };

  grpc::ClientContext context_;
  std::stop_callback<Canceller> on_stop_;
  std::unique_ptr<grpc::ClientReaderWriter<v1::ConsumeRequest, v1::ConsumeResponse>> stream_;
  std::mutex mutex_;
  std::vector<Arrival> arrived_;
  std::atomic<bool> over_ = false;
  std::jthread reader_;
};

class Streamer {
 public:
  Streamer(Caller caller, std::string queue, Streamers::Tally* tally)
      : caller_(std::move(caller)), queue_(std::move(queue)), tally_(tally) {}

  void Run(const std::stop_token& stop) {
    while (Pause(stop, kStreamerStep)) RunStream(stop);
  }

 private:
  struct Job {
    v1::LeaseRef lease;
    absl::Time since;
    absl::Time done_at;
    bool nack = false;
    bool lost = false;
  };
  // An ack or nack on the stream that has no answer yet.
  struct Sent {
    Call call;
    Job job;
  };

  void RunStream(const std::stop_token& stop) {
    opening_ = caller_.Begin(Kind::kDequeue, kLease);
    const absl::Duration lifetime = absl::Seconds(caller_.random().Between(kStreamSecondsMin, kStreamSecondsMax));
    ConsumeStream stream(caller_.stub(opening_.node), lifetime, stop);
    stream.Write(Start());
    for (bool over = false; !over;) {
      Pause(std::stop_token(), kStreamerStep);  // a stop ends the stream, and what has arrived must still be recorded
      over = stream.over();
      for (const ConsumeStream::Arrival& arrival : stream.Take()) OnResponse(arrival.response, arrival.at);
      if (!over) SettleDone(&stream);
    }
    const grpc::Status status = stream.Finish();
    if (status.ok() || status.error_code() == grpc::StatusCode::INVALID_ARGUMENT) {
      caller_.ledger().Report({"a stream goes on until something fails", "it ended with: " + status.error_message()});
    }
    while (!sent_.empty()) OnAnswer(Answer::kUnknown, Now());
  }

  v1::ConsumeRequest Start() {
    v1::ConsumeRequest request;
    v1::ConsumeStart& start = *request.mutable_start();
    start.set_queue(queue_);
    start.set_worker_id(absl::StrCat("worker-", opening_.client));
    start.set_concurrency(kStreamConcurrency);
    *start.mutable_lease_duration() = ToProto(kLease);
    for (const auto& [token, job] : jobs_) *start.add_held() = job.lease;
    ++tally_->streams;
    tally_->carried += jobs_.size();
    return request;
  }

  void OnResponse(const v1::ConsumeResponse& response, absl::Time at) {
    for (const v1::LeasedTask& task : response.tasks()) OnTask(task, at);
    for (const v1::EndedLease& ended : response.ended()) OnEnded(ended, at);
    if (response.has_ack()) OnAnswer(AnswerOf(response.ack().results(0).status()), at);
    if (response.has_nack()) OnAnswer(AnswerOf(response.nack().results(0).status()), at);
    if (response.has_error()) OnAnswer(AnswerOf(client::Classify(response.error())), at);
    const auto tasks = std::ranges::count_if(jobs_, [](const auto& entry) { return !entry.second.lost; });
    if (std::cmp_less_equal(tasks, kStreamConcurrency)) return;
    caller_.ledger().Report({"a stream keeps to its concurrency", absl::StrCat("a worker has ", tasks, " tasks")});
  }

  void OnTask(const v1::LeasedTask& task, absl::Time at) {
    Call call = opening_;
    call.answer = Answer::kDone;
    call.end = at;
    call.content = ContentOf(queue_, task.payload());
    call.token = task.lease_token();
    call.attempt = task.attempt();
    call.request = ++deliveries_;
    call.streamed = true;
    caller_.ledger().Add(task.task_id(), call);
    sim::Random& random = caller_.random();
    const absl::Duration work = random.Chance(kLongShare) ? kOutlasting : absl::ZeroDuration();
    Job& job = jobs_[task.lease_token()];
    job = {.since = at, .done_at = at + work + absl::Milliseconds(random.Below(1000)), .nack = random.Chance(0.1)};
    job.lease.set_task_id(task.task_id());
    job.lease.set_lease_token(task.lease_token());
  }

  void OnEnded(const v1::EndedLease& ended, absl::Time at) {
    if (ended.reason() != v1::LEASE_END_LOST) {  // nobody cancels these tasks, and they have no time limit
      caller_.ledger().Report({"a stream says why a lease has really ended", ended.ShortDebugString()});
    }
    caller_.ledger().Add(ended.task_id(), {.kind = Kind::kRenewal,
                                           .answer = Answer::kStaleLease,
                                           .client = opening_.client,
                                           .node = opening_.node,
                                           .start = opening_.start,
                                           .end = at,
                                           .token = ended.lease_token()});
    const auto found = jobs_.find(ended.lease_token());
    if (found == jobs_.end()) return;
    Job& job = found->second;
    if (MustBeKept(job)) ReportLost(job);
    // The answer to a nack shows whether the lease has really ended.
    job.lost = job.nack = true;
    job.done_at = at;
  }

  // It came on this stream, and so long after the faults that they can't have held it up.
  bool MustBeKept(const Job& job) const {
    return job.since > std::max(opening_.start, tally_->CalmSince() + absl::Seconds(1));
  }

  void ReportLost(const Job& job) {
    caller_.ledger().Report({"without faults, a stream keeps its leases", job.lease.ShortDebugString()});
  }

  void SettleDone(ConsumeStream* stream) {
    const auto done = std::ranges::find_if(jobs_, [](const auto& entry) { return entry.second.done_at <= Now(); });
    if (done == jobs_.end()) return;
    Job job = std::move(jobs_.extract(done).mapped());
    if (caller_.random().Chance(0.5)) return SettleByCall(job);
    v1::ConsumeRequest request;
    *(job.nack ? request.mutable_nack()->add_leases() : request.mutable_ack()->add_leases()) = job.lease;
    const Call call = {.kind = job.nack ? Kind::kNack : Kind::kAck,
                       .client = opening_.client,
                       .node = opening_.node,
                       .start = Now(),
                       .token = job.lease.lease_token()};
    sent_.push_back({call, std::move(job)});
    stream->Write(request);
  }

  void SettleByCall(const Job& job) {
    job.nack ? caller_.Nack(queue_, {job.lease}, absl::ZeroDuration()) : caller_.Ack(queue_, {job.lease});
  }

  void OnAnswer(Answer answer, absl::Time at) {
    if (sent_.empty()) return caller_.ledger().Report({"a stream answers each update once", "an answer too many"});
    auto [call, job] = std::move(sent_.front());
    sent_.pop_front();
    call.answer = answer;
    call.end = at;
    caller_.ledger().Add(job.lease.task_id(), call);
    if (answer == Answer::kUnknown || answer == Answer::kRefused) return SettleByCall(job);
    if (answer == Answer::kStaleLease && !job.lost && MustBeKept(job)) ReportLost(job);
    if (answer != Answer::kDone || call.start - job.since < kOutlasting) return;
    ++tally_->outlasted;
    if (MustBeKept(job)) ++tally_->kept_in_calm;
  }

  Caller caller_;
  const std::string queue_;
  Streamers::Tally* tally_;
  Call opening_;                  // of the newest stream
  std::map<uint64_t, Job> jobs_;  // by token
  std::deque<Sent> sent_;
  uint64_t deliveries_ = 0;
};

}  // namespace

Streamers::Streamers(const testing::Cluster& cluster, Ledger* ledger, uint64_t seed) {
  int name = kFirstStreamer;
  for (const std::string& queue : BusyQueues()) {
    threads_.emplace_back([streamer = Streamer(Caller(cluster, ledger, seed, ++name, nullptr), queue, &tally_)](
                              const std::stop_token& stop) mutable { streamer.Run(stop); });
  }
}

std::string Streamers::Summary() const {
  return absl::StrCat("streams: ", tally_.streams.load(), " opened, with ", tally_.carried.load(), " tasks held; ",
                      tally_.outlasted.load(), " tasks were settled on one after more than a lease time\n");
}

}  // namespace fila::chaos
