// The shop on the C++ library. ../builds.py says what its commands do.
#include <signal.h>

#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <iostream>
#include <list>
#include <mutex>
#include <nlohmann/json.hpp>
#include <optional>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "fila/client.h"
#include "fila/worker.h"

namespace fila::client {
namespace {

using Job = nlohmann::json;

// In one piece, because several threads print.
template <typename... Parts>
void Say(const Parts&... parts) {
  std::cout << absl::StrCat(parts..., "\n") << std::flush;
}

v1::EnqueueRequest EnqueueOf(const Job& job) {
  v1::EnqueueRequest request;
  request.set_queue(job["queue"].get<std::string>());
  v1::NewTask& task = *request.mutable_task();
  task.set_task_id(job["id"].get<std::string>());
  task.set_group(job["group"].get<std::string>());
  task.set_priority(job["priority"]);
  task.set_payload(job.dump());
  return request;
}

std::optional<Job> ReadJob() {
  static std::mutex mutex;
  const std::lock_guard lock(mutex);
  std::string line;
  if (!std::getline(std::cin, line)) return std::nullopt;
  return std::make_optional(Job::parse(line));
}

void Serve(const Options& options, int callers) {
  Client shared(options);
  const auto call = [&] {
    while (const std::optional<Job> job = ReadJob()) {
      std::optional<Client> hurried;
      if (const int seconds = job->at("timeout"); seconds > 0) {
        hurried.emplace(Options{.servers = options.servers, .timeout = absl::Seconds(seconds)});
      }
      const v1::EnqueueRequest request = EnqueueOf(*job);
      const absl::Status status = (hurried ? *hurried : shared).Enqueue(request.queue(), request.task()).status();
      Say(status.ok() ? "added " : "failed ", request.task().task_id(), " ", status.message());
    }
  };
  std::list<std::jthread> threads;
  for (int i = 0; i < callers; ++i) threads.emplace_back(call);
}

// Stands for a handler's work, which ends early if its attempt does.
void WorkFor(std::chrono::milliseconds duration, const std::stop_token& stop) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(lock, stop, duration, [] { return false; });
}

Verdict Handle(const v1::LeasedTask& task, const std::stop_token& stop) {
  const Job job = Job::parse(task.payload());
  Say("begins ", task.task_id(), " ", task.attempt(), " ", job["id"].get<std::string>(), " ",
      job["text"].get<std::string>().size());
  WorkFor(std::chrono::milliseconds(job["ms"].get<int>()), stop);
  if (job["reject"]) return Verdict::Reject("the card is invalid");
  const absl::Time back = absl::UnixEpoch() + absl::Seconds(job["down_until"].get<double>());
  if (task.attempt() <= job["fails"].get<uint32_t>() || absl::Now() < back) {
    throw std::runtime_error("a service is down");
  }
  Verdict done = Verdict::Done();
  for (const Job& next : job["next"]) {
    done.follow_ups.emplace_back(EnqueueOf(next)).mutable_task()->set_set(job["next_set"].get<std::string>());
  }
  return done;
}

void Work(const Options& options, int slots, const std::vector<std::string>& queues) {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  Client client(options);
  std::list<Worker> workers;
  for (const std::string& queue : queues) {
    workers.emplace_back(client, WorkerOptions{.queue = queue, .parallelism = slots}, Handle, nullptr);
  }
  int signal = 0;
  sigwait(&signals, &signal);
  for (Worker& worker : workers) worker.Stop();
  for (Worker& worker : workers) {
    if (const absl::Status ended = worker.Wait(); !ended.ok()) Say("error ", ended.ToString());
  }
}

}  // namespace
}  // namespace fila::client

int main(int argc, char** argv) {
  const char* const servers = std::getenv("FILA_SERVERS");
  if (argc < 3 || servers == nullptr) return 2;
  const fila::client::Options options{.servers = absl::StrSplit(servers, ',')};
  if (std::string(argv[1]) == "work") {
    fila::client::Work(options, std::stoi(argv[2]), {argv + 3, argv + argc});
  } else {
    fila::client::Serve(options, std::stoi(argv[2]));
  }
}
