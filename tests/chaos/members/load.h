// The load while members change: the chaos test's clients and checker, and an application that uses our library.
// Use it from one thread.
#ifndef FILA_TESTS_CHAOS_MEMBERS_LOAD_H_
#define FILA_TESTS_CHAOS_MEMBERS_LOAD_H_

#include <atomic>
#include <thread>

#include "fila/client.h"
#include "tests/chaos/clients.h"
#include "tests/chaos/ledger.h"
#include "tests/chaos/probe.h"

namespace fila::chaos {

class Load {
 public:
  // Starts. The plain gRPC clients call the nodes that are `running`, voters or not. The library gets all addresses.
  Load(const testing::Cluster& cluster, NodeFilter running);

  // Waits until the application has taken a new task from its enqueue to its ack. Returns false if it does not.
  bool IsServed();
  // Stops, and drains the queues. Fails the test if a promise was broken, or a call of the library has failed.
  void Check();

  Ledger& ledger() { return ledger_; }
  Silence& silence() { return probe_.silence(); }

 private:
  void RunApplication(const std::stop_token& stop);

  const testing::Cluster& cluster_;
  const NodeFilter running_;
  Ledger ledger_;
  Clients clients_;
  Probe probe_;
  std::atomic<int> begun_ = 0;  // the application's tasks, one at a time
  std::atomic<int> finished_ = 0;
  std::jthread application_;
};

}  // namespace fila::chaos

#endif  // FILA_TESTS_CHAOS_MEMBERS_LOAD_H_
