// Prints the tasks of the queue "examples" until Ctrl-C or SIGTERM stops it.
#include "client/worker.h"

#include <csignal>
#include <cstdlib>
#include <iostream>
#include <syncstream>
#include <thread>

using fila::client::Verdict;

Verdict Handle(const fila::v1::LeasedTask& task) {
  if (task.payload().empty()) return {.kind = Verdict::Kind::kNack, .reason = "nothing to print", .reject = true};
  std::osyncstream(std::cout) << task.task_id() << ' ' << task.attempt() << ' ' << task.payload() << std::endl;
  return {.result = "printed"};
}

int main(int argc, char** argv) {
  if (argc != 2 || !fila::client::CheckAddress(argv[1]).ok()) {
    std::cerr << "usage: worker HOST:PORT\n";
    return 2;
  }
  // Block the signals before the client starts its threads, so that only sigwait gets them.
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);

  fila::client::Client client({.servers = {argv[1]}});
  fila::client::Worker worker(client, {.queue = "examples", .parallelism = 8}, Handle, nullptr);
  std::thread([&] {
    int number = 0;
    sigwait(&signals, &number);
    worker.Stop();
    sigwait(&signals, &number);  // a second signal ends the program at once
    std::_Exit(1);
  }).detach();

  const absl::Status ended = worker.Wait();
  if (!ended.ok()) std::cerr << ended.message() << '\n';
  std::quick_exit(ended.ok() ? 0 : 1);  // no destructors: the thread above, or a hung handler, may still be running
}
