// The modes of `fila bench` that use only generated stubs, as a program without the library would.
#include <grpcpp/client_context.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "client/cli/bench/bench_modes.h"
#include "client/cpp/base/failure.h"
#include "client/cpp/cluster/ask_servers.h"
#include "client/cpp/cluster/node.h"

namespace fila::cli {
namespace {

// Returns the leader's address. Returns the most credible of the configured servers if no leader is known, if --direct
// is set, or if the leader's advertised address does not lead to it from here.
std::string FindNode(const Common& common) {
  const absl::StatusOr<client::ServerStatus> server = client::AskMostCredible(OptionsOf(common));
  if (!server.ok()) return common.servers.front();
  for (const v1::Member& member : server->status.members()) {
    if (common.via != client::Via::kLeader || member.node_id() != server->status.leader_id()) continue;
    if (CheckMember(common, member.address(), server->status.cluster_id()).ok()) return member.address();
  }
  return server->address;
}

// Records that the node did not add a task, and gives its place to the next one after a pause.
void Fail(BenchRun& run, const BenchTurn& turn, const client::Failure& failure, BenchRun::Start next) {
  const bool refused = absl::IsResourceExhausted(failure.status) && failure.retry;
  run.NextAfter(refused ? failure.retry_after : kPauseAfterError, 1, std::move(next));
  refused ? run.Refusal(turn, failure.status) : run.Failure(turn, failure.status);
}

// Makes one Enqueue call per task, all on one connection.
class Unary {
 public:
  explicit Unary(BenchRun& run) : run_(run) {}

  void Run() {
    Connect();
    for (uint64_t i = 0; i < run_.settings.concurrency; ++i) Next();
    run_.AwaitAll();
  }

 private:
  struct Call {
    client::Stubs* node;
    BenchTurn turn;
    grpc::ClientContext context;
    v1::EnqueueRequest request;
    v1::EnqueueResponse response;
  };

  void Connect() {
    const std::string address = FindNode(run_.common);
    std::unique_ptr<client::Stubs>& node = nodes_[address];
    if (node == nullptr) node = std::make_unique<client::Stubs>(client::Connect(address, run_.common.security));
    node_ = node.get();
    failed_ = false;
  }

  void Next() {
    run_.Next(1, [this](const BenchTurn& turn) { Begin(turn); });
  }

  void Begin(const BenchTurn& turn) {
    // Perhaps another node leads now. A callback must not wait for the answer to that.
    if (failed_ && std::this_thread::get_id() == thread_) Connect();
    Call* const call = new Call{.node = node_, .turn = turn};  // OnAnswer takes it over
    call->request.set_queue(run_.queue);
    call->request.mutable_task()->set_payload(run_.payloads.Next());
    if (run_.common.security != nullptr) run_.common.security->AddToken(&call->context);
    call->context.set_deadline(std::chrono::system_clock::now() + absl::ToChronoMilliseconds(run_.common.timeout));
    call->node->queue().async()->Enqueue(
        &call->context, &call->request, &call->response,
        [this, call](const grpc::Status& status) { OnAnswer(std::unique_ptr<Call>(call), status); });
  }

  void OnAnswer(std::unique_ptr<Call> call, const grpc::Status& status) {
    const BenchTurn turn = call->turn;
    client::Stubs* const node = call->node;
    call = nullptr;  // before the last result: it shares the connection, which must not be destroyed in a callback
    if (status.ok()) {
      Next();
      return run_.Success(turn);
    }
    const client::Failure failure = client::Classify(status);
    if (node == node_ && (failure.maybe_done || absl::IsUnavailable(failure.status))) failed_ = true;
    Fail(run_, turn, failure, [this](const BenchTurn& next) { Begin(next); });
  }

  BenchRun& run_;
  const std::thread::id thread_ = std::this_thread::get_id();  // of Run
  // By address. All are kept until the end, because none may be destroyed in a callback.
  std::map<std::string, std::unique_ptr<client::Stubs>> nodes_;
  std::atomic<client::Stubs*> node_{nullptr};  // the one to call
  std::atomic<bool> failed_{false};            // it failed a call
};

// Sends one task per message on one stream. The thread of Run writes, another one reads.
class Stream {
 public:
  explicit Stream(BenchRun& run) : run_(run) {
    request_.set_queue(run.queue);
    request_.add_tasks();
  }

  void Run() {
    Open();
    for (uint64_t i = 0; i < run_.settings.concurrency; ++i) Next();
    run_.AwaitAll();
    Close();
  }

 private:
  using Call = grpc::ClientReaderWriter<v1::EnqueueStreamRequest, v1::EnqueueStreamResponse>;

  void Open() {
    node_ = std::make_unique<client::Stubs>(client::Connect(FindNode(run_.common), run_.common.security));
    context_ = std::make_unique<grpc::ClientContext>();
    if (run_.common.security != nullptr) run_.common.security->AddToken(context_.get());
    call_ = node_->queue().EnqueueStream(context_.get());
    ended_ = false;
    first_ = last_ + 1;
    reader_ = std::thread([this] { Read(); });
  }

  void Close() {
    {
      const std::lock_guard writing(writing_);
      if (!ended_) call_->WritesDone();
    }
    reader_.join();
    call_ = nullptr;
  }

  void Next() {
    run_.NextAfter(absl::ZeroDuration(), 1, [this](const BenchTurn& turn) { Send(turn); });
  }

  void Send(const BenchTurn& turn) {
    std::unique_lock writing(writing_);
    if (ended_) {
      writing.unlock();
      Close();
      Open();
      writing.lock();
    }
    {
      const std::lock_guard lock(mutex_);
      unconfirmed_.push_back(turn);
    }
    if (ended_) return FailUnconfirmed();
    request_.mutable_tasks(0)->set_payload(run_.payloads.Next());
    request_.set_sequence(++last_);
    call_->Write(request_);  // if this fails, the reader notices too
  }

  void Read() {
    v1::EnqueueStreamResponse response;
    std::map<uint64_t, client::Failure> failures;  // by sequence number
    while (call_->Read(&response)) {
      for (const v1::EnqueueStreamResult& result : response.results()) {
        if (result.result().has_error()) failures[result.sequence()] = client::Classify(result.result().error());
      }
      for (; first_ <= response.confirmed_sequence(); ++first_) {
        std::unique_lock lock(mutex_);
        if (unconfirmed_.empty()) break;
        const BenchTurn turn = unconfirmed_.front();
        unconfirmed_.pop_front();
        lock.unlock();
        const auto failure = failures.extract(first_);
        if (!failure.empty()) {
          Fail(run_, turn, failure.mapped(), [this](const BenchTurn& next) { Send(next); });
          continue;
        }
        Next();
        run_.Success(turn);
      }
    }
    {
      const std::lock_guard writing(writing_);
      failure_ = client::Classify(call_->Finish());
      ended_ = true;
    }
    FailUnconfirmed();
  }

  // Call this when the stream has ended.
  void FailUnconfirmed() {
    std::unique_lock lock(mutex_);
    const std::deque<BenchTurn> unconfirmed = std::exchange(unconfirmed_, {});
    lock.unlock();
    for (const BenchTurn& turn : unconfirmed) {
      Fail(run_, turn, failure_, [this](const BenchTurn& next) { Send(next); });
    }
  }

  BenchRun& run_;
  v1::EnqueueStreamRequest request_;
  std::unique_ptr<client::Stubs> node_;
  std::unique_ptr<grpc::ClientContext> context_;
  std::unique_ptr<Call> call_;
  std::thread reader_;

  std::mutex writing_;  // held while writing, because nothing can be written after Finish
  bool ended_ = true;
  client::Failure failure_;  // why the stream ended
  uint64_t last_ = 0;        // sequence number of the last message

  std::mutex mutex_;
  std::deque<BenchTurn> unconfirmed_;
  uint64_t first_ = 1;  // sequence number of the first one in unconfirmed_; only for the reader
};

}  // namespace

void BenchUnary(BenchRun& run) { Unary(run).Run(); }

void BenchStream(BenchRun& run) { Stream(run).Run(); }

}  // namespace fila::cli
