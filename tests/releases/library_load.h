// Producers and workers that use our client libraries. No call of theirs may fail, and every task must arrive.
#ifndef FILA_TESTS_RELEASES_LIBRARY_LOAD_H_
#define FILA_TESTS_RELEASES_LIBRARY_LOAD_H_

#include <atomic>
#include <cstddef>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "fila/client.h"
#include "fila/worker.h"
#include "tests/integration/cluster.h"

namespace fila::testing {

// The C++ library, in this process. It is given only the first node, and must find the others.
class CppLoad {
 public:
  explicit CppLoad(const Cluster& cluster);

  // Tasks that were acknowledged so far.
  size_t done() const;
  // Stops the producer, waits for the worker, and fails the test if a task is missing.
  void Finish();

 private:
  void Produce(const std::stop_token& stop);
  void OnSettled(const v1::LeasedTask& task, const client::Settlement& settlement);

  client::Client client_;
  mutable std::mutex mutex_;
  std::set<std::string> acked_;  // guarded by mutex_
  std::atomic<size_t> enqueued_{0};
  client::Worker worker_;
  std::jthread producer_;
};

// The producer and the worker of a folder in examples/, as processes. A failed call ends them or is logged.
class ExampleLoad {
 public:
  struct Commands {
    std::string language;
    std::vector<std::string> producer;  // without its count
    std::vector<std::string> worker;
  };
  ExampleLoad(const Cluster& cluster, const Commands& commands);

  // The ids of the tasks that were confirmed to the producer, and of those that the worker got.
  std::set<std::string> Enqueued() const;
  std::set<std::string> Handled() const;
  // These fail the test if the process has ended by itself or has complained.
  void StopProducer();
  void StopWorker();

 private:
  const std::string path_;  // the start of the names of all output files
  Process producer_;
  Process worker_;
};

// workflow_load.py as a process. It ends at the first wrong answer.
class WorkflowLoad {
 public:
  WorkflowLoad(const Cluster& cluster, const std::string& program);

  // Waits until a story has run from its beginning to its end.
  bool WaitForStory() const;
  // Lets it finish the story that has been open since its start. Fails the test if it has complained.
  void Finish();

 private:
  const std::string path_;  // the start of the names of its output files
  Process process_;
};

}  // namespace fila::testing

#endif  // FILA_TESTS_RELEASES_LIBRARY_LOAD_H_
