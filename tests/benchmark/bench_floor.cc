// The floor: what a confirmed enqueue costs on this machine with gRPC, group commit and a majority's fdatasync alone.
// It has no queue, no election and no recovery, and it ends at the first error.
//
// Every node serves EnqueueStream, and a leader uses the same call to replicate. A node serves one stream at a time.
#include <fcntl.h>
#include <grpcpp/grpcpp.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <iostream>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/cli/bench/bench_payload.h"
#include "common/base/invariant.h"
#include "fila/v1/queue.grpc.pb.h"

namespace fila {
namespace {

using Request = v1::EnqueueStreamRequest;
using Response = v1::EnqueueStreamResponse;
using Clock = std::chrono::steady_clock;

std::unique_ptr<v1::QueueService::Stub> Connect(const std::string& address) {
  return v1::QueueService::NewStub(grpc::CreateChannel(address, grpc::InsecureChannelCredentials()));
}

// A thread that merges all requests that arrived while it was busy, and handles them as one with the last sequence.
class Stage {
 public:
  explicit Stage(std::function<void(Request)> handle) {
    std::thread([this, handle = std::move(handle)] {
      while (true) handle(Take());
    }).detach();
  }

  void Add(Request request) {
    const std::lock_guard lock(mutex_);
    waiting_.set_sequence(request.sequence());
    for (v1::NewTask& task : *request.mutable_tasks()) *waiting_.add_tasks() = std::move(task);
    filled_.notify_one();
  }

 private:
  Request Take() {
    std::unique_lock lock(mutex_);
    filled_.wait(lock, [this] { return waiting_.sequence() != 0; });
    return std::exchange(waiting_, {});
  }

  std::mutex mutex_;
  std::condition_variable filled_;
  Request waiting_;
};

// One end of a stream. It reads without pause, and writes one message at a time.
template <typename Reactor, typename In, typename Out>
class StreamEnd : public Reactor {
 public:
  explicit StreamEnd(std::function<void(In)> receive) : receive_(std::move(receive)) {}

  void Listen() { this->StartRead(&in_); }

  void Send(Out message) {
    const std::lock_guard lock(mutex_);
    out_.push_back(std::move(message));
    if (out_.size() == 1) this->StartWrite(&out_.front());
  }

 private:
  void OnReadDone(bool ok) override {
    if (!ok) return;
    receive_(std::exchange(in_, {}));
    Listen();
  }

  void OnWriteDone(bool /*ok*/) override {
    const std::lock_guard lock(mutex_);
    out_.pop_front();
    if (!out_.empty()) this->StartWrite(&out_.front());
  }

  const std::function<void(In)> receive_;
  In in_;
  std::mutex mutex_;
  std::deque<Out> out_;
};

class Follower : public StreamEnd<grpc::ClientBidiReactor<Request, Response>, Response, Request> {
 public:
  Follower(const std::string& address, std::function<void(Response)> receive)
      : StreamEnd(std::move(receive)), stub_(Connect(address)) {
    context_.set_wait_for_ready(true);
    stub_->async()->EnqueueStream(&context_, this);
    Listen();
    StartCall();
  }

 private:
  const std::unique_ptr<v1::QueueService::Stub> stub_;
  grpc::ClientContext context_;
};

class Producer : public StreamEnd<grpc::ServerBidiReactor<Request, Response>, Request, Response> {
 public:
  using StreamEnd::StreamEnd;
  void OnDone() override {}
};

class Node : public v1::QueueService::CallbackService {
 public:
  Node(const std::string& path, const std::vector<std::string>& followers)
      : file_(open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600)), synced_(1 + followers.size()) {
    for (const std::string& address : followers) {
      const size_t disk = followers_.size() + 1;
      followers_.emplace_back(address, [this, disk](const Response& ok) { OnSynced(disk, ok.confirmed_sequence()); });
    }
  }

  grpc::ServerBidiReactor<Request, Response>* EnqueueStream(grpc::CallbackServerContext* /*context*/) override {
    producer_.Listen();
    return &producer_;
  }

 private:
  void Replicate(Request batch) {
    for (Follower& follower : followers_) follower.Send(batch);
    writer_.Add(std::move(batch));
  }

  void Write(const Request& batch) {
    const std::string bytes = batch.SerializeAsString();
    const bool written = std::cmp_equal(write(file_, bytes.data(), bytes.size()), bytes.size());
    FILA_INVARIANT(written && fdatasync(file_) == 0, "the file can't be written");
    OnSynced(0, batch.sequence());
  }

  void OnSynced(size_t disk, uint64_t sequence) {
    const std::lock_guard lock(mutex_);
    synced_[disk] = sequence;
    const uint64_t before = confirmation_.confirmed_sequence();
    std::vector<uint64_t> order = synced_;
    std::ranges::sort(order);
    confirmation_.set_confirmed_sequence(order[order.size() / 2]);
    if (confirmation_.confirmed_sequence() > before) producer_.Send(confirmation_);
  }

  const int file_;
  std::mutex mutex_;
  std::vector<uint64_t> synced_;  // the last sequence on each disk, ours first
  Response confirmation_;
  std::deque<Follower> followers_;
  Stage writer_{[this](const Request& batch) { Write(batch); }};
  Stage replicator_{[this](Request batch) { Replicate(std::move(batch)); }};
  Producer producer_{[this](Request request) { (followers_.empty() ? writer_ : replicator_).Add(std::move(request)); }};
};

void Serve(const std::string& address, const std::string& path, const std::vector<std::string>& followers) {
  Node node(path, followers);
  grpc::ServerBuilder builder;
  builder.AddListeningPort(address, grpc::InsecureServerCredentials()).RegisterService(&node);
  builder.SetMaxReceiveMessageSize(-1);
  const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  FILA_INVARIANT(server != nullptr, "the address is in use");
  server->Wait();
}

// Prints its figures under the names that `fila bench --json` uses. A quarter of `length` goes before, to warm up.
void Load(const std::string& address, std::chrono::duration<double> length, int tasks_per_message, int in_progress,
          size_t payload_bytes) {
  cli::BenchPayloads payloads(payload_bytes);
  Request request;
  for (int i = 0; i < tasks_per_message; ++i) request.add_tasks()->set_payload(payloads.Next());
  const auto stub = Connect(address);
  grpc::ClientContext context;
  context.set_wait_for_ready(true);
  const auto stream = stub->EnqueueStream(&context);
  const auto begin = Clock::now() + length / 4;

  std::mutex mutex;
  std::condition_variable freed;
  std::deque<Clock::time_point> sent;  // of the unconfirmed messages
  std::vector<std::chrono::duration<double, std::milli>> latencies;
  std::thread reader([&] {
    uint64_t confirmed = 0;
    for (Response response; stream->Read(&response); freed.notify_one()) {
      const Clock::time_point now = Clock::now();
      const std::lock_guard lock(mutex);
      for (; confirmed < response.confirmed_sequence(); ++confirmed, sent.pop_front()) {
        if (now > begin) latencies.emplace_back(now - sent.front());
      }
    }
  });
  while (Clock::now() < begin + length) {
    {
      std::unique_lock lock(mutex);
      freed.wait(lock, [&] { return std::ssize(sent) * tasks_per_message < in_progress; });
      sent.push_back(Clock::now());
    }
    request.set_sequence(request.sequence() + 1);
    FILA_INVARIANT(stream->Write(request), "the node has ended");
  }
  context.TryCancel();
  reader.join();
  FILA_INVARIANT(!latencies.empty(), "nothing was confirmed");
  std::ranges::sort(latencies);
  std::cout << R"({"throughput_per_s": )" << static_cast<double>(latencies.size()) * tasks_per_message / length.count()
            << R"(, "p50_ms": )" << latencies[latencies.size() / 2].count() << R"(, "p99_ms": )"
            << latencies[latencies.size() * 99 / 100].count() << "}\n";
}

}  // namespace
}  // namespace fila

int main(int argc, char** argv) {
  const std::vector<std::string> words(argv, argv + argc);
  if (words.size() >= 4 && words[1] == "node") {
    fila::Serve(words[2], words[3], {words.begin() + 4, words.end()});
  } else if ((words.size() == 6 || words.size() == 7) && words[1] == "load") {
    fila::Load(words[2], std::chrono::duration<double>(std::stod(words[3])), std::stoi(words[4]), std::stoi(words[5]),
               words.size() == 7 ? std::stoul(words[6]) : 256);
  } else {
    std::cerr << "usage: bench_floor node ADDRESS FILE [FOLLOWER FOLLOWER]\n"
                 "       bench_floor load ADDRESS SECONDS TASKS_PER_MESSAGE TASKS_IN_PROGRESS [PAYLOAD_BYTES]\n";
    return 2;
  }
}
