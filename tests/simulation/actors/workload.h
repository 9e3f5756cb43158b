// Clients that make random calls, as the profile says. At the end they empty the queues.
#ifndef FILA_TESTS_SIMULATION_ACTORS_WORKLOAD_H_
#define FILA_TESTS_SIMULATION_ACTORS_WORKLOAD_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/simulation/actors/clients.h"

namespace fila::sim {

// Each client makes one call at a time. Not thread-safe.
class Workload : public Clients::Listener {
 public:
  // Both must outlive the workload.
  Workload(World* world, Clients* clients);

  void Start();
  // From now on, clients only process tasks, until the oracle knows of no open one.
  void StartDrain() { draining_ = true; }
  // With kNoNode, clients choose their nodes again.
  void CallOnly(NodeId node) { only_node_ = node; }

  void OnEnded(const Call& call) override;

 private:
  struct Held {
    std::string queue;
    std::string task_id;
    uint64_t token = 0;
    std::string set;
    std::string checkpoint;
  };
  struct User {
    std::vector<Held> held;
    std::vector<Held> old;   // finished or abandoned leases; their tokens are used as stale ones
    std::vector<Wish> lost;  // calls with unknown outcome, repeated as a client library would; next parts
    Wish last;
    std::optional<Wish> unanswered;  // a dequeue with a request_id
    uint64_t made = 0;               // task and request ids
  };
  struct KnownTask {
    std::string queue;
    TaskRef task;
  };

  void ThinkThenAct(int client);
  void Act(int client);
  Wish Choose(int client);
  Wish ChooseEnqueue(int client);
  Wish ChooseSeveral(int client);
  Wish ChooseDequeue(int client);
  Wish ChooseUpdate(int client);
  Wish Complete(int client, const Held& lease);
  Wish ChooseRedrive(int client);
  Wish ChooseOperation(int client);
  Wish ChooseSchedule(int client);
  // Deletes a schedule that has ticked since the faults ended. One that does not tick holds up the drain.
  std::optional<Wish> EndSchedule(int client);
  Wish ChooseMove(int client);
  Wish ChooseGroupLimit();
  // workload_set.cc
  Wish OpenSet(int client, const std::string& name);
  Wish ChooseSetChange(int client);
  // Empty: none.
  std::string ChooseSetToJoin();
  // Leaves out the sets that will be abandoned soon. One that the nodes don't forget holds up the drain.
  std::optional<Wish> CloseASet();
  // workload_control.cc
  Wish ChooseControl(int client);
  // True with this probability, but only in a world whose clients use controls.
  bool Controls(double probability) { return profile().controls > 0 && random().Chance(probability); }
  void MaybeSnooze(Wish* wish);
  Wish ChooseLongStep(int client);
  void MaybeAddKey(TaskRef* task);
  void AddControls(Wish* enqueue);
  void MaybeShareKey(storage::v1::TaskToAdd* task);
  // Resets a setting that holds up the drain. Snoozes must end by themselves.
  std::optional<Wish> FreeAGroup(int client, const std::string& queue);
  // A task that has failed very often, and then timed out, would wait for minutes.
  std::optional<Wish> EndALongRetry(const std::string& queue);

  std::string AnyQueue();
  void AckByWorker(int client, Wish* wish);
  Wish ChooseDrain(int client);
  void AddTask(int client, Wish* wish);
  NodeId ChooseNode();
  void Learn(User* user, const Call& call);
  User& user(int client) { return users_[static_cast<size_t>(client)]; }
  const ClientProfile& profile() const { return world_->profile().clients; }
  Random& random() { return world_->random(); }

  World* world_;
  Clients* clients_;
  std::vector<User> users_;
  std::vector<KnownTask> known_tasks_;  // that a client tried to enqueue
  int large_tasks_ = 0;
  uint32_t enqueues_ = 0;
  bool draining_ = false;
  NodeId only_node_ = kNoNode;
  std::map<uint64_t, uint64_t> ticks_before_;  // the drain, by the schedule's number
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_ACTORS_WORKLOAD_H_
