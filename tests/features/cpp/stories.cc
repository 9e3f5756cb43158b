// Small programs for cpp_test.py. Usage: cpp_stories STORY QUEUE [WORD]
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <iostream>
#include <latch>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "fila/pages.h"
#include "fila/worker.h"

namespace fila::client {
namespace {

using v1::LeasedTask;

std::string queue, word;
// Destroyed by exit(), the worker first.
std::unique_ptr<Client> global_client;
std::unique_ptr<Worker> global_worker;

void Say(const std::string& line) { std::cout << line + "\n" << std::flush; }

int Show(const absl::Status& status) {
  Say(absl::StatusCodeToString(status.code()) + " " + ReasonOf(status) + " " + std::string(status.message()));
  return status.ok() ? 0 : 1;
}

// Runs `work` in a child, and returns its wait status.
int InChild(const std::function<int()>& work) {
  const pid_t child = fork();
  if (child == 0) std::exit(work());
  int status = 0;
  waitpid(child, &status, 0);
  return status;
}

Verdict Finish(const LeasedTask&) { return Verdict::Done(); }

int Enqueue() { return Show(Client().Enqueue(queue, word).status()); }

int EnqueueAtGivenServer() { return Show(Client({.servers = {word}}).Enqueue(queue, "").status()); }

int ExitWithTasksOnTheirWay() {
  Client client;
  for (int i = 0; i < 3; ++i) client.EnqueueAsync(queue, "x").IgnoreError();
  std::exit(0);
}

int ReturnWithTasksOnTheirWay() {
  global_client = std::make_unique<Client>();
  return global_client->EnqueueAsync(queue, "x").ok() ? 0 : 1;
}

int AddAndList() {
  Client client;
  std::vector<std::string> payloads(25'000, "x");
  if (const ManyEnqueued many = client.EnqueueMany(queue, payloads); !many.status.ok()) return Show(many.status);
  v1::ListTasksRequest request;
  request.set_queue(queue);
  int listed = 0;
  for (const auto& page : Pages(client, &Client::ListTasks, request)) listed += page.value().tasks_size();
  Say(std::to_string(listed));
  return 0;
}

int WaitForTask() {
  const auto done = Client().WaitUntilDone(queue, word, word == "waiting" ? absl::ZeroDuration() : absl::Minutes(1));
  if (done.ok()) Say(done->result());
  return Show(done.status());
}

int Fork() {
  global_client = std::make_unique<Client>();
  global_worker = std::make_unique<Worker>(*global_client, WorkerOptions{.queue = "idle"}, Finish);
  global_client->Enqueue(queue, "before").IgnoreError();
  const int status = InChild([] {
    Client fresh;
    Show(global_client->Enqueue(queue, "inherited").status());
    Show(global_client->ListQueues({}).status());
    Show(global_worker->Wait());
    Show(fresh.Enqueue(queue, "fresh").status());
    Show(Worker(fresh, {}, Finish).Run());
    return 0;
  });
  return status != 0 || !global_client->Enqueue(queue, "after").ok();
}

// Prints the ids that two children make.
int ForkWithoutClient() {
  const auto add = [] {
    Say(Client().Enqueue(queue, "").value().receipt.task_id());
    return 0;
  };
  return add() + InChild(add) + InChild(add);
}

// A handler calls exit() while another one hangs.
int ExitInHandler() {
  static std::latch both(2);
  global_client = std::make_unique<Client>();
  const WorkerOptions options{.queue = queue, .parallelism = 2};
  const auto handle = [](const LeasedTask& task) -> Verdict {
    both.arrive_and_wait();
    while (task.payload() == "hang") pause();
    std::exit(7);
  };
  if (word == "local") return Show(Worker(*global_client, options, handle).Run());
  global_worker = std::make_unique<Worker>(*global_client, options, handle);
  return Show(global_worker->Run());
}

int ExitInCallback() {
  global_client = std::make_unique<Client>(Options{.on_wait = [](const std::string&) { std::exit(7); }});
  return Show(global_client->Enqueue(queue, "").status());
}

// Once Run has its signals, the handler starts children, and then waits for a line on stdin.
int RunUntilSignal() {
  Client client;
  Worker idle(client, {.queue = "idle"}, Finish);
  Worker worker(client, {.queue = queue}, [](const LeasedTask&) {
    std::string line;
    std::getline(std::cin, line);
    Say("executed " + std::to_string(WTERMSIG(std::system("kill -TERM $$"))));
    Say("forked " + std::to_string(WTERMSIG(InChild([] { return raise(SIGTERM); }))));
    std::getline(std::cin, line);
    return Verdict::Done("finished");
  });
  const int code = Show(RunWorkers({&idle, &worker}));
  Say(std::signal(SIGTERM, SIG_DFL) == SIG_DFL ? "restored" : "still caught");
  std::quick_exit(code);
}

int Work() {
  Client client;
  Worker worker(client, {.queue = queue}, [](const LeasedTask& task, const Attempt& attempt) -> Verdict {
    const std::string& what = task.payload();
    if (what == "retry") return Verdict::Retry("the printer\nis busy", absl::Hours(1));
    if (what == "reject") return Verdict::Reject("no such address");
    if (what == "snooze") return Verdict::Snooze(absl::Hours(1));
    if (what == "next") return Verdict::Done("first").Then(queue + "-next", "second");
    if (what == "many") {  // with their traces, these are too much for one request
      Verdict done = Verdict::Done();
      for (int i = 0; i < 1000; ++i) done.Then(queue + "-next", std::string(4000, 'x'));
      return done;
    }
    while (what == "hang") pause();
    std::latch stopped(1);
    const std::stop_callback on_stop(attempt.stop_token(), [&stopped] { stopped.count_down(); });
    attempt.ReportProgress(3, 10, "rows");
    stopped.wait();
    return Verdict::Done();
  });
  return Show(worker.Run());
}

}  // namespace
}  // namespace fila::client

int main(int count, char** words) {
  namespace here = fila::client;
  const std::map<std::string, int (*)()> stories = {
      {"enqueue", here::Enqueue},
      {"given-server", here::EnqueueAtGivenServer},
      {"exit-early", here::ExitWithTasksOnTheirWay},
      {"return-early", here::ReturnWithTasksOnTheirWay},
      {"add-and-list", here::AddAndList},
      {"wait", here::WaitForTask},
      {"fork", here::Fork},
      {"fork-without-client", here::ForkWithoutClient},
      {"exit-in-handler", here::ExitInHandler},
      {"exit-in-callback", here::ExitInCallback},
      {"run", here::RunUntilSignal},
      {"work", here::Work},
  };
  here::queue = words[2];
  here::word = count > 3 ? words[3] : "";
  return stories.at(words[1])();
}
