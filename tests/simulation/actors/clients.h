// Makes the calls of the simulated clients, checks the answers, and records everything for CheckHistory.
#ifndef FILA_TESTS_SIMULATION_ACTORS_CLIENTS_H_
#define FILA_TESTS_SIMULATION_ACTORS_CLIENTS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/simulation/checks/history.h"
#include "tests/simulation/world/world.h"

namespace fila::sim {

// A call that a client wants to make.
struct Wish {
  CallKind kind = CallKind::kEnqueue;
  NodeId node = kNoNode;
  std::string queue;
  std::vector<TaskRef> tasks;
  Micros deadline = kSecond;     // from now
  bool atomic = false;           // enqueue
  bool temporary = false;        // enqueue
  Micros delay = 0;              // enqueue, nack
  uint32_t priority = 0;         // enqueue
  Micros ttl = 0;                // enqueue
  Micros time_limit = 0;         // enqueue
  std::string group;             // enqueue
  std::string set;               // enqueue
  uint32_t max_attempts = 0;     // enqueue
  uint32_t max_tasks = 1;        // dequeue, redrive
  Micros wait = 0;               // dequeue
  Micros lease = kSecond;        // dequeue, extend
  std::string worker_id;         // dequeue, and an ack without a token
  std::string request_id;        // dequeue, redrive
  NodeId transfer_to = kNoNode;  // transfer; kNoNode: the node chooses
  uint64_t lamport = 0;          // read: the client's Lamport time
  storage::v1::Command command;  // operate; redrive: the fields for another queue
  Call::Removes removes = Call::Removes::kNothing;
  bool not_begun = false;       // nack: it is a release
  bool begun = false;           // such a release says that its handler has run after all
  std::string checkpoint = {};  // nack, extend
  bool snooze = false;          // nack
  bool whole_group = false;     // nack
  Micros max_delay = 0;         // enqueue
  uint32_t request = 0;         // enqueue
};

// The client number of the operator.
inline constexpr int kOperator = -1;

// Not thread-safe.
class Clients : public ClientSide {
 public:
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void OnEnded(const Call& call) = 0;
  };

  explicit Clients(World* world) : world_(world) { world->set_clients(this); }

  void set_listener(Listener* listener) { listener_ = listener; }

  // From now on, a client call that fails breaks rule 15, because nothing but handovers happens.
  void ExpectNoFailures() { failures_expected_ = false; }
  void ExpectFailures() { failures_expected_ = true; }

  // Makes a call. Returns 0 if the node is down or a stray.
  Ticket Make(int client, const Wish& wish);
  // The client disconnects without waiting for the answer.
  void Cancel(Ticket ticket);

  const std::vector<Call>& history() const { return calls_; }
  const Call& call(Ticket ticket) const { return calls_[ticket - 1]; }
  size_t open_calls() const { return open_; }
  const std::vector<Ticket>& open_tickets() const { return live_calls_; }

  // At the end of a run: checks that calls which reported "nothing done" had no effect.
  void CheckNothingDone() const;

  void OnReply(const Node& node, const replica::Reply& reply) override;
  void OnProcessDown(NodeId node) override;

 private:
  void Submit(const Call& call, const Wish& wish);
  void End(Call* call, Ending ending);
  void CheckTransfer(const Node& node, const Call& call) const;
  void CheckRead(const Node& node, const Call& call, const CallOutcome& outcome);
  void CheckNothingReady(const Node& node, const Call& call) const;
  void CheckNoLeaseMissed(const Call& call) const;
  void ExpectAnswerBy(Ticket ticket, absl::Time deadline);

  World* world_;
  Listener* listener_ = nullptr;
  std::vector<Call> calls_;             // call n has marker n + 1
  std::vector<LogIndex> known_before_;  // the highest index that a client knew to be committed when the call was made
  std::vector<uint64_t> lives_;         // of the process that has the call
  std::vector<Ticket> live_calls_;      // open
  std::vector<NodeId> targets_;         // of transfers
  // For each dequeue that began at a leader: its epoch, and the newest entry that any node had applied.
  std::map<Ticket, std::pair<Epoch, LogIndex>> visible_before_;
  std::map<Ticket, std::set<uint64_t>> leased_before_;  // the tokens that a dequeue's request had when it began
  LogIndex known_ = 0;
  bool failures_expected_ = true;
  size_t open_ = 0;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_ACTORS_CLIENTS_H_
