// The faults, delays and load of a simulated world, drawn from its seed or set by a test.
#ifndef FILA_TESTS_SIMULATION_WORLD_PROFILE_H_
#define FILA_TESTS_SIMULATION_WORLD_PROFILE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/replica/options.h"
#include "tests/simulation/base/random.h"
#include "tests/simulation/base/sabotage.h"
#include "tests/simulation/base/violation.h"
#include "tests/simulation/checks/history.h"

namespace fila::sim {

// No member has it any more. But stored journals do, and a mix with it differs in every rule that has a version.
inline constexpr uint32_t kFirstApplyVersion = 1;

// A range of durations to draw from.
struct Span {
  Micros low = 0;
  Micros high = 0;
  Micros Draw(Random* random) const { return random->Between(low, high); }
};

// What a link does with messages.
enum class LinkMode : uint8_t {
  kStream,    // like TCP: keeps the order within a lane, and loses nothing while the stream is open
  kDatagram,  // loses, repeats and reorders
};

struct NetworkProfile {
  LinkMode mode = LinkMode::kStream;
  Span delay{50, 500};
  double slow_chance = 0;  // that a message takes `slow` instead of `delay`
  Span slow{5 * kMillisecond, 200 * kMillisecond};
  double loss = 0;       // datagrams only
  double duplicate = 0;  // datagrams only
  // Streams only. What each machine can send, and receive; 0: any amount at once.
  int64_t mbit = 0;
  size_t buffer_bytes = size_t{4} << 20;  // that a stream takes ahead of such a link, as Linux does at most
  uint32_t unpaced = 0;  // so many machines, from the first, write whole messages, to show what pacing prevents
};

struct DiskProfile {
  Span sync{100, 2000};
  double stall_chance = 0;  // that a sync takes `stall` longer
  Span stall{20 * kMillisecond, 300 * kMillisecond};
  Span apply{20, 500};
  Span read{20, 2000};
  double flush_chance = 0.03;  // after each batch that was applied
  // How many flushed entries the journal keeps at most, for peers that still need them. nullopt: it keeps all.
  std::optional<LogIndex> retain_entries;
  Span copy{kMillisecond, 30 * kMillisecond};  // to copy a task state to another node
};

// The faults that the nemesis injects. Integers are relative weights; 0: never.
struct FaultProfile {
  Span interval{20 * kMillisecond, 150 * kMillisecond};  // between two faults
  Span outage{5 * kMillisecond, 400 * kMillisecond};     // until a fault is repaired
  bool only_a_minority = false;                          // always hit the same minority of nodes
  uint32_t kill = 0;
  uint32_t power_loss = 0;
  uint32_t kill_all = 0;
  uint32_t power_loss_all = 0;
  uint32_t kill_leader = 0;
  uint32_t forget_grant = 0;  // a follower grants another one the write section, then restarts before that one enters
  uint32_t pause = 0;
  uint32_t cut_link = 0;  // one direction
  uint32_t isolate = 0;   // a node, both directions
  uint32_t split = 0;     // two groups
  uint32_t bridge = 0;    // two groups that share one node
  uint32_t partial = 0;   // one of the three partial partitions of the Omni-Paxos paper
  uint32_t break_stream = 0;
  uint32_t stall_disk = 0;
  Span stall{5 * kMillisecond, 400 * kMillisecond};  // how long stall_disk lasts
  uint32_t stall_store = 0;                          // nothing is applied for a while
  uint32_t fail_disk = 0;                            // full or broken: the process ends, and can't restart for a while
  uint32_t fill_inbox = 0;                           // half of the messages from peers are dropped
  uint32_t disk_low = 0;
  uint32_t replace_state = 0;  // the operator found that a node's task state is wrong
  uint32_t damage_state = 0;
  uint32_t clock_jump = 0;
  uint32_t clock_freeze = 0;
  uint32_t correct_clocks = 0;  // all wall clocks jump together
  uint32_t wipe = 0;
  uint32_t old_copy = 0;            // a disk is replaced with an older copy of itself
  uint32_t transfer = 0;            // the operator moves leadership to any node
  uint32_t terminate = 0;           // a process hands over leadership, then ends
  double damage_chance = 0;         // at a crash: a synced entry becomes unreadable
  double torn_chance = 0;           // at a power loss: entries being written keep their identity, but lose their body
  double step_crash = 0;            // a crash between the effects of one step, instead of a fault from this list
  bool power_loss_at_step = false;  // step_crash is a power loss, not a kill
};

// The links that work from the end of the faults until the end of the run.
enum class PermanentLinks : uint8_t { kAll, kChain, kStar };

struct ClientProfile {
  size_t clients = 4;
  Span think{0, 15 * kMillisecond};
  Span deadline{50 * kMillisecond, 600 * kMillisecond};
  Span lease{30 * kMillisecond, 300 * kMillisecond};
  double enqueue = 0.45;       // of calls that don't read, update a lease or redrive; the others dequeue
  double repeat = 0.15;        // of enqueued tasks: an old id again
  double conflict = 0.03;      // of enqueued tasks: an old id with another payload
  double delayed = 0.1;        // of enqueues
  double ordered = 0;          // of enqueues: with a priority, a group or a ttl
  double read = 0.1;           // of calls
  double cancel = 0.05;        // of calls
  double stale = 0.1;          // of calls: an ack with an old token
  double by_worker = 0.15;     // of acks: names the worker instead of a token
  double keep = 0.15;          // of leases: the client lets them expire
  double redrive = 0.04;       // of calls
  double operate = 0;          // of calls
  double sets = 0;             // of calls: opens, closes or deletes a set
  double group_limits = 0;     // of calls: changes max_leased_per_group
  int large_tasks = 0;         // in the whole run
  uint32_t max_attempts = 0;   // of the queues; 0: no limit
  bool prefer_leader = false;  // usually call the leader, if there is one
  bool temporary = false;      // one queue is temporary, and gets few tasks
  // Of calls: changes the rate, limit or pause of groups. Unless it is 0, clients also snooze, debounce and nest sets.
  double controls = 0;
  double long_steps = 0;  // of updates: saves a checkpoint, and perhaps hands the task back or crashes
  // Of the queues. The default is longer than any run.
  Micros dedup_window = kDedupWindowMax;
};

// How the operator adds and removes voters.
struct ResizeProfile {
  std::vector<NodeId> founders;                          // sorted; empty: all nodes, and their ids never change
  Span interval{10 * kMillisecond, 120 * kMillisecond};  // between two requests
  double restart = 1;       // before a request: that a node with an outdated list or version is restarted
  double lists_absent = 1;  // that a new list has a node that is gone
  double dies_first = 0;    // that a node is gone before it is removed
  double aimed = 0;         // that a fault strikes when a change is proposed, and when it is decided
  double late_copies = 0;   // before a request: that a copy of an earlier one arrives
  double regrow = 0;        // that fewer than three voters are to become three, because only those can spare one
  bool introduce = false;   // newcomers are introduced, and the others keep their lists
};

// The mistakes of the operator, as relative weights; 0: never.
struct MistakeProfile {
  uint32_t reinstall = 0;                 // an empty disk is started alone, and then with its peers
  uint32_t image = 0;                     // an earlier image is put back
  uint32_t wrong_list = 0;                // a node is started alone, or with an earlier list
  uint32_t twin = 0;                      // a second machine is started with a node's id
  uint32_t staging = 0;                   // copies of all disks run as a cluster elsewhere, and one of them comes back
  Span unnoticed{0, 500 * kMillisecond};  // until the operator looks at the status
  bool survivor = false;  // with `restore`: at first, one founder still has its disk of the lost cluster
};

struct Profile {
  std::string name;
  size_t nodes = 3;  // with those that join later
  ResizeProfile resize;
  MistakeProfile mistakes;
  bool many_histories = false;  // no history is the right one, so every node is a stray (site.h)
  Micros faults_until = 2 * kSecond;
  bool faults_while_forming = false;
  NetworkProfile network;
  DiskProfile disk;
  FaultProfile faults;
  PermanentLinks permanent_links = PermanentLinks::kAll;
  ClientProfile clients;
  bool no_call_may_fail = false;  // until the faults end; the only faults are handovers of leadership
  bool restore = false;           // the cluster starts from the snapshot of another one
  bool upgrade = false;           // some nodes begin with kFirstApplyVersion, and get the newest at a restart
  bool streams = false;           // streaming workers take the place of `clients` (stream_run.h)
  Sabotage sabotage = Sabotage::kNone;
  double clock_drift = 0;  // monotonic clocks run at a rate of 1 +- this
  Micros wall_skew = kSecond;
  // For every replica. Node fills in id, members, seed and so on.
  replica::Options options;
};

// The profile of an ordinary seed. `nodes` form the cluster: 1, 3 or 5; 0 draws that too.
Profile DrawProfile(uint64_t seed, size_t nodes);
// The same kinds of faults for streaming workers, in a cluster whose voters stay the same.
Profile DrawStreamProfile(uint64_t seed, size_t nodes);

// A deliberate bug: a switch in the code under test, sabotage from outside, or bad settings.
struct NamedBug {
  std::string_view name;    // such as "stale_reads"
  size_t nodes = 3;         // the cluster size that reveals it soonest
  uint64_t seeds = 0;       // a test must catch it within this many seeds
  std::string_view breaks;  // the invariant that reveals it, or enough of its words
  PlantedBug planted = PlantedBug::kNone;
  Sabotage sabotage = Sabotage::kNone;
  void (*adapt)(Profile*) = nullptr;         // makes the world likely to reveal the bug
  void (*misconfigure)(Profile*) = nullptr;  // if the bug is a bad setting
  bool resize = false;                       // it only shows if voters are added or removed
};
const std::vector<NamedBug>& AllBugs();

// The profile of `seed`, likely to reveal the bug, but without it.
Profile ProfileWithout(const NamedBug& bug, uint64_t seed, size_t nodes);
// The same with the bug planted.
Profile ProfileFor(const NamedBug& bug, uint64_t seed, size_t nodes);

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_WORLD_PROFILE_H_
