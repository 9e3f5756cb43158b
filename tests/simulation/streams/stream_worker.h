// A worker that leaves its leases to its node. If its stream ends, it names its tasks in a new one at any node.
#ifndef FILA_TESTS_SIMULATION_STREAMS_STREAM_WORKER_H_
#define FILA_TESTS_SIMULATION_STREAMS_STREAM_WORKER_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "tests/simulation/streams/stream_hosts.h"

namespace fila::sim {

struct WorkerHabits {
  StreamTerms terms;
  Span work;                    // for each task
  NodeId first_node = kNoNode;  // kNoNode: any
  double on_stream = 0.5;       // of first tries to settle a task; the others are calls to any node
  double nack = 0;              // of tasks
  double stubborn = 0;          // of ended leases: the handler goes on
  double late_pings = 0;        // of pings: answered up to 5 s late
  double mishaps = 0;           // per second: it freezes, dies or leaves its stream
};

// Not thread-safe.
class StreamWorker {
 public:
  struct Counts {
    int streams = 0;
    int tasks = 0;
    int ended = 0;  // leases that it was told of
  };

  // Starts to work.
  StreamWorker(World* world, StreamHosts* hosts, WorkerHabits habits);
  StreamWorker(const StreamWorker&) = delete;
  StreamWorker& operator=(const StreamWorker&) = delete;

  const Counts& counts() const { return counts_; }

 private:
  struct Job {
    std::string task_id;
    Micros done_at = 0;
    bool nack = false;
    bool tried = false;    // to settle it
    bool waiting = false;  // for the answer to that
  };

  void StepLater();
  void Step();
  void Connect();
  void Read();
  void AnswerPing();
  void Settle(uint64_t token, Job* job);
  void SufferMishap();
  bool connected() const { return stream_ != nullptr && stream_->open; }
  Random& random() { return world_->random(); }

  World* world_;
  StreamHosts* hosts_;
  WorkerHabits habits_;
  StreamHost* host_ = nullptr;
  StreamHost::Stream* stream_ = nullptr;
  std::map<uint64_t, Job> jobs_;  // by token
  Micros frozen_until_ = 0;
  Micros ping_delay_ = 0;
  Counts counts_;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_STREAMS_STREAM_WORKER_H_
