// The C++ library's driver for the behaviour suite. ../clients.py says what its commands do.
#include <signal.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <future>
#include <iostream>
#include <mutex>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "fila/client.h"
#include "fila/worker.h"

namespace fila::client {
namespace {

// In one piece, because several threads log.
void Log(const std::string& line) { std::cerr << line + "\n"; }

[[noreturn]] void Fail(const std::string& problem) {
  Log(problem);
  std::_Exit(1);
}

template <typename T>
T Must(absl::StatusOr<T> value) {
  if (!value.ok()) Fail(value.status().ToString());
  return *std::move(value);
}

void Show(const Enqueued& enqueued) {
  const v1::Receipt& receipt = enqueued.receipt;
  const std::string name = v1::FirstTaskState_Name(receipt.first_state());
  const std::string state = absl::AsciiStrToLower(absl::StripPrefix(name, "FIRST_TASK_STATE_"));
  std::cout << absl::StrCat(receipt.task_id(), " ", receipt.duplicate() ? state : "new", "\n") << std::flush;
}

void EnqueueLines(Client& client, const std::string& queue, v1::NewTask task) {
  while (std::getline(std::cin, *task.mutable_payload())) Show(Must(client.Enqueue(queue, task)));
}

void EnqueueAll(Client& client, const std::string& queue, v1::NewTask task) {
  v1::EnqueueBatchRequest request;
  request.set_queue(queue);
  while (std::getline(std::cin, *task.mutable_payload())) *request.add_tasks() = task;
  for (const auto& result : Must(client.EnqueueBatch(request))) Show(Must(result));
}

v1::WaitTaskResponse WaitFor(Client& client, const std::string& queue, const std::string& task_id) {
  v1::WaitTaskRequest request;
  request.set_queue(queue);
  request.set_task_id(task_id);
  request.mutable_wait()->set_seconds(30);
  v1::WaitTaskResponse response;
  while (response.end() == v1::TASK_END_UNSPECIFIED) response = Must(client.WaitTask(request));
  return response;
}

// Returns false if it was asked to stop.
bool WorkFor(std::chrono::milliseconds duration, const std::stop_token& stop) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(lock, stop, duration, [] { return false; });
  return !stop.stop_requested();
}

// A handler at work on one task.
struct Attempt {
  const v1::LeasedTask& task;
  const fila::client::Attempt& given;
  Worker& worker;
  const std::string& next_queue;

  void Report(uint64_t done, uint64_t total, const std::string& note) const {
    v1::Progress progress;
    progress.set_done(done);
    progress.set_total(total);
    progress.set_note(note);
    worker.ReportProgress(task, progress);
  }

  Verdict Hang() const {
    WorkFor(std::chrono::hours(1), given.stop_token());
    Log(absl::StrCat("stops ", task.task_id()));
    return Verdict::Retry("stopped");
  }

  Verdict ReportAndHang() const {
    const std::string note = absl::StrJoin(std::vector<std::string>(1000, "€"), "");
    for (uint64_t done = 1; WorkFor(std::chrono::milliseconds(10), given.stop_token()); ++done)
      Report(done, 1'000'000, note);
    return Hang();
  }

  Verdict Steps(const std::string& end, const std::string& when) const {
    if (task.checkpoint() == "3") return Verdict::Done("3");
    if (when == "late") {
      WorkFor(std::chrono::hours(1), given.stopping_token());
      Log(absl::StrCat("stopping ", task.task_id()));
    }
    const std::string next = absl::StrCat(std::stoi("0" + task.checkpoint()) + 1);
    if (!given.SaveCheckpoint("0").ok() || !given.SaveCheckpoint(next).ok()) return Verdict::Retry("not saved");
    Log(absl::StrCat("saves ", task.task_id(), " ", next));
    while (end == "stop" && !given.worker_stopping()) WorkFor(std::chrono::milliseconds(50), given.stop_token());
    return end == "fail" ? Verdict::Retry("failed") : Verdict::Snooze(absl::ZeroDuration());
  }

  Verdict Do(absl::string_view payload) const {
    if (absl::ConsumePrefix(&payload, "progress ")) Report(3, 10, "last words");
    std::vector<std::string> words = absl::StrSplit(payload, ' ');
    if (words[0] == "until") {
      while (access(words[1].c_str(), F_OK) != 0) WorkFor(std::chrono::milliseconds(50), {});
      words.erase(words.begin(), words.begin() + 2);
    }
    words.resize(4);
    const std::string& verb = words[0];
    if (verb == "echo") return Verdict::Done(words[1]);
    if (verb == "steps") return Steps(words[1], words[2]);
    if (verb == "unsaved") {
      while (given.SaveCheckpoint("1").ok()) WorkFor(std::chrono::milliseconds(50), {});
      Log(absl::StrCat("stops ", task.task_id()));
      return Verdict::Done();
    }
    if (verb == "oversize" && given.SaveCheckpoint("1").ok()) {
      return Verdict::Retry(given.SaveCheckpoint(std::string(4097, 'x')).ToString());
    }
    if (verb == "fail") return Verdict::Retry("");
    if (verb == "crash") throw std::runtime_error("crashed");
    if (verb == "report") return ReportAndHang();
    if (verb == "counts") {
      const auto& has = task.headers();
      return Verdict::Done(
          absl::StrCat(has.at("fila-set"), " ", has.at("fila-set-done"), " ", has.at("fila-set-failed")));
    }
    if (verb == "stuck") {
      for (;;) pause();
    }
    const auto number = static_cast<uint32_t>(std::stoul(words[1]));
    if (verb == "retry") return Verdict::Retry("later", absl::Seconds(number));
    if (verb == "snooze" || verb == "hold") {
      if (task.snoozes() >= std::stoul(words[2])) return Verdict::Done(absl::StrCat(task.snoozes()));
      Verdict snooze = Verdict::Snooze(absl::Seconds(number), "too early");
      snooze.whole_group = verb == "hold";
      return snooze;
    }
    if (verb == "result") return Verdict::Done(std::string(number, 'x'));
    if (verb == "sleep") WorkFor(absl::ToChronoMilliseconds(absl::Seconds(std::stod(words[1]))), given.stop_token());
    if (verb == "hang" && task.attempt() <= number) return Hang();
    v1::EnqueueRequest next;
    if (verb == "then") {
      next.set_queue(next_queue);
      next.mutable_task()->set_task_id(words[3]);
      next.mutable_task()->mutable_payload()->resize(std::stoul(words[2]));
    } else if (verb == "spawn") {
      next.set_queue(task.queue());
      next.mutable_task()->set_payload("echo");
      next.mutable_task()->set_set(words[2].empty() ? task.set() : words[2]);
    } else {
      return Verdict::Done();
    }
    Verdict done = Verdict::Done();
    done.follow_ups.assign(number, next);
    return done;
  }
};

// An empty argument leaves the library's default.
void SetIfGiven(int& option, const std::string& number) {
  if (!number.empty()) option = std::stoi(number);
}
void SetIfGiven(absl::Duration& option, const std::string& seconds) {
  if (!seconds.empty()) option = absl::Seconds(std::stod(seconds));
}

sigset_t Sigterm() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  return signals;
}

[[noreturn]] void Work(Client& client, const WorkerOptions& options, const std::string& next_queue) {
  std::promise<Worker*> started;
  const auto handle = [&, self = started.get_future().share()](const v1::LeasedTask& task,
                                                               const fila::client::Attempt& given) {
    Log(absl::StrCat("begins ", task.task_id(), " ", task.attempt()));
    return Attempt{task, given, *self.get(), next_queue}.Do(task.payload());
  };
  Worker worker(client, options, handle, nullptr);
  started.set_value(&worker);
  const std::jthread stopper([&worker, signals = Sigterm()] {
    int signal = 0;
    sigwait(&signals, &signal);
    worker.Stop();
  });
  if (const absl::Status ended = worker.Wait(); !ended.ok()) Fail(ended.ToString());
  std::quick_exit(0);
}

void Crowd(Client& client, const WorkerOptions& options, int count) {
  std::vector<std::jthread> waits;
  waits.reserve(static_cast<size_t>(count));
  for (int i = 0; i < count; ++i) {
    waits.emplace_back([&, i] {
      const v1::WaitTaskResponse response = WaitFor(client, options.queue + "-idle", absl::StrCat(i));
      if (response.end() != v1::TASK_END_CANCELLED) Fail("not cancelled");
    });
  }
  const std::jthread worker([&] { Work(client, options, ""); });
  const std::jthread producer([&] { EnqueueLines(client, options.queue, {}); });
  waits.clear();
  std::cout << "cancelled\n" << std::flush;
}

template <typename Request>
Request Named(const std::string& name) {
  Request request;
  request.set_name(name);
  return request;
}

std::string Counts(const v1::TaskSet& set) {
  const std::string state = absl::AsciiStrToLower(absl::StripPrefix(v1::SetState_Name(set.state()), "SET_STATE_"));
  return absl::StrCat(state, " ", set.pending(), " ", set.done(), " ", set.failed());
}

// The library gives the code of an error, but not its reason.
std::string OrReason(const absl::Status& status, const std::string& done) {
  if (absl::IsAlreadyExists(status)) return "SET_DIFFERS";
  if (absl::IsNotFound(status)) return "SET_NOT_FOUND";
  if (absl::IsFailedPrecondition(status)) return "SET_NOT_OPEN";
  return status.ok() ? done : status.ToString();
}

template <typename Response>
std::string Counts(const absl::StatusOr<Response>& response) {
  return OrReason(response.status(), response.ok() ? Counts(response->set()) : "");
}

std::string OnSet(Client& client, const std::string& queue, const std::string& name, const std::string& line) {
  const auto [verb, payload] = std::pair<std::string, std::string>(absl::StrSplit(line, absl::MaxSplits(' ', 1)));
  const auto get = [&] { return client.GetSet(Named<v1::GetSetRequest>(name)); };
  if (verb == "open") {
    auto request = Named<v1::OpenSetRequest>(name);
    request.set_queue(queue);
    request.mutable_task()->set_payload(payload);
    return Counts(client.OpenSet(request));
  }
  if (verb == "add" || verb == "batch") {
    v1::EnqueueBatchRequest request;
    request.set_queue(queue);
    v1::NewTask& task = *request.add_tasks();
    task.set_payload(payload);
    task.set_set(name);
    return OrReason((verb == "add" ? client.Enqueue(queue, task) : Must(client.EnqueueBatch(request))[0]).status(),
                    "added");
  }
  if (verb == "close") return Counts(client.CloseSet(Named<v1::CloseSetRequest>(name)));
  if (verb == "delete") return OrReason(client.DeleteSet(Named<v1::DeleteSetRequest>(name)).status(), "deleted");
  if (verb == "result") return WaitFor(client, queue, Must(get()).set().task_id()).result();
  if (verb == "list") {
    const v1::ListSetsResponse all = Must(client.ListSets({}));
    for (const v1::TaskSet& set : all.sets()) {
      if (set.name() == name) return Counts(set);
    }
    return "not listed";
  }
  while (verb == "wait" && Must(get()).set().state() != v1::SET_STATE_FINISHED)
    WorkFor(std::chrono::milliseconds(100), {});
  return Counts(get());
}

std::string Variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

void Run(const std::string& command, const std::string& queue, std::vector<std::string> more) {
  more.resize(6);
  const std::string servers = Variable("FILA_SERVERS");
  if (servers.empty()) Fail("FILA_SERVERS is not set");
  Options options{.servers = absl::StrSplit(servers, ',')};
  if (command == "crowd") SetIfGiven(options.timeout, more[1]);
  const SecurityFiles files{.tls_ca = Variable("FILA_CLIENT_TLS_CA"),
                            .tls_cert = Variable("FILA_CLIENT_TLS_CERT"),
                            .tls_key = Variable("FILA_CLIENT_TLS_KEY"),
                            .token_file = Variable("FILA_CLIENT_TOKEN_FILE")};
  if (!files.tls_ca.empty() || !files.token_file.empty()) options.security = Must(Security::Open(files));
  if (const sigset_t signals = Sigterm(); command == "work") pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  Client client(options);
  WorkerOptions settings{.queue = queue};
  if (command == "enqueue") {
    v1::NewTask task;
    task.set_task_id(more[0]);
    if (!more[1].empty()) task.mutable_time_limit()->set_seconds(std::stoi(more[1]));
    EnqueueLines(client, queue, task);
  } else if (command == "batch") {
    EnqueueAll(client, queue, {});
  } else if (command == "debounce") {
    v1::NewTask task;
    task.set_replace_key(more[0]);
    task.mutable_delay()->set_seconds(std::stoi(more[1]));
    if (!more[2].empty()) task.mutable_max_delay()->set_seconds(std::stoi(more[2]));
    EnqueueAll(client, queue, task);
  } else if (command == "wait") {
    std::cout << Must(client.WaitUntilDone(queue, more[0])).result();
  } else if (command == "work") {
    SetIfGiven(settings.parallelism, more[0]);
    SetIfGiven(settings.prefetch, more[1]);
    SetIfGiven(settings.lease_duration, more[2]);
    SetIfGiven(settings.grace, more[4]);
    SetIfGiven(settings.stuck_after, more[5]);
    Work(client, settings, more[3]);
  } else if (command == "crowd") {
    SetIfGiven(settings.lease_duration, more[2]);
    Crowd(client, settings, std::stoi(more[0]));
  } else if (command == "set") {
    for (std::string line; std::getline(std::cin, line);) std::cout << OnSet(client, queue, more[0], line) << "\n";
  }
}

}  // namespace
}  // namespace fila::client

int main(int argc, char** argv) {
  if (argc < 3) return 2;
  fila::client::Run(argv[1], argv[2], {argv + 3, argv + argc});
}
