// Measures outages as applications see them: enqueues about 100 tasks a second through the client library, which
// follows the leader, and records the longest time without a confirmation. Thread-safe.
#ifndef FILA_TESTS_CHAOS_PROBE_H_
#define FILA_TESTS_CHAOS_PROBE_H_

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "absl/time/time.h"
#include "fila/client.h"
#include "tests/chaos/ledger.h"
#include "tests/integration/cluster.h"

namespace fila::chaos {

// The longest time without a success since Start.
class Silence {
 public:
  void Start(absl::Time now);
  void Heard(absl::Time now);
  absl::Duration Longest(absl::Time now) const;
  absl::Time last_heard() const;

 private:
  mutable std::mutex mutex_;
  absl::Time last_;
  absl::Duration longest_;
};

class Probe {
 public:
  // Starts. The ledger must outlive this.
  Probe(const testing::Cluster& cluster, Ledger* ledger);
  ~Probe() { Stop(); }

  // Returns when all calls have ended.
  void Stop();

  Silence& silence() { return silence_; }
  // How many enqueues have failed. Stop makes the unfinished ones fail.
  int failures() const { return failures_; }

 private:
  void Run(const std::stop_token& stop);
  void Send();

  Ledger* const ledger_;
  Silence silence_;
  std::atomic<int> failures_ = 0;
  std::unique_ptr<client::Client> client_;
  std::jthread thread_;
};

}  // namespace fila::chaos

#endif  // FILA_TESTS_CHAOS_PROBE_H_
