// Checks the invariants of docs/internals/protocol.md against the disk and the messages of every node. A broken
// invariant throws a Violation with its name. The checks are cheap, so all of them run in every simulated step.
#ifndef FILA_TESTS_SIMULATION_CHECKS_PROTOCOL_CHECKS_H_
#define FILA_TESTS_SIMULATION_CHECKS_PROTOCOL_CHECKS_H_

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <unordered_map>
#include <vector>

#include "fila/peer/v1/peer.pb.h"
#include "server/common/consensus/configuration.h"
#include "server/common/consensus/record.h"
#include "server/queue/outcome.h"
#include "server/replica/replica.h"
#include "tests/simulation/checks/log_model.h"
#include "tests/simulation/checks/voter_checks.h"

namespace fila::sim {

Epoch FromProto(const peer::v1::Epoch& epoch);

// A process of a node, and the disk that it uses. `life` is unique in the world.
struct ProcessId {
  NodeId node = kNoNode;
  Incarnation incarnation{0};
  uint64_t life = 0;
  bool twin = false;  // it runs on a second machine with that id
};

// The numbers before the functions are those of the invariants that they check.
class ProtocolChecks {
 public:
  // `nodes` includes those that do not vote.
  explicit ProtocolChecks(size_t nodes) : nodes_(nodes) {}

  // 1, 4, 6, 8, 24: a record was handed to the journal. `before` and `after` are the written log without and with it.
  struct LogEnd {
    Epoch accepted;
    LogIndex last_index = 0;
    uint64_t last_hash = 0;
  };
  void Appended(const ProcessId& who, const Record& record, const LogEnd& before, const LogModel& after);

  // 2, 5: a record became durable, and `durable` contains it. Entries above `intact_last` lost their bodies in a power
  // loss, so this disk has not prepared them.
  void BecameDurable(const ProcessId& who, const Record& record, const LogModel& durable, LogIndex intact_last);
  // 5, 24: the disk has prepared all entries up to `intact_last`.
  void Prepared(const ProcessId& who, const LogModel& durable, LogIndex intact_last);

  // 1, 2, 3, 15: a message is about to be sent.
  void Sent(const ProcessId& who, const peer::v1::Envelope& envelope, const LogModel& durable);

  // 25: a node with another history is about to send a message. It need not be true.
  void StraySent(const ProcessId& who, const peer::v1::Envelope& envelope);

  // 2, 5, 6, 9, 11, 14, 15, 24: a step is done, but its messages are not sent yet.
  void Stepped(const ProcessId& who, const replica::View& view, const LogModel& written, const LogModel& durable);

  // How many messages were sent to relays or by them.
  uint64_t relayed() const { return relayed_; }

  // The process ended.
  void Ended(const ProcessId& who) { StateOf(who).in_section.reset(); }

  // Its disk was replaced with an older copy, so its promise fell.
  void WentBack(const ProcessId& who) { StateOf(who).durable_promised = {}; }

  // 5, 7, 14: an entry is about to be applied.
  void Applying(const ProcessId& who, const Entry& entry, const LogModel& durable);
  // 7: `state` is the task state after an entry.
  void Applied(const ProcessId& who, const queue::AppliedState& state);

  // The last chosen entry. An entry is chosen once Q members have prepared it in one epoch, so nothing can drop it.
  LogIndex chosen_last() const { return chosen_.size(); }
  uint64_t ChosenHash(LogIndex index) const { return chosen_[index - 1].hash; }
  bool formed() const { return !cluster_id_.empty(); }
  // The chosen configurations by index, from the formation on, and the newest of them.
  const std::vector<Configuration>& configurations() const { return voters_.chosen(); }
  const Configuration& voters() const { return configurations().back(); }
  // Whether the log has a CONFIG that is not chosen, but still can be.
  bool HasConfigInDoubt(const LogModel& log) const;
  // Whether its disk is in the newest chosen configuration.
  bool IsMember(const ProcessId& who) const { return voters().Has({who.node, who.incarnation}); }
  // How many epochs had a leader that adopted a log, for statistics.
  uint64_t reigns() const { return reigns_; }

 private:
  struct EpochState {
    std::map<Incarnation, uint64_t> asked_by;  // the life of each disk that asked for it
    uint64_t owner_life = 0;                   // of the process that leads in it
    bool adopted = false;
    LogIndex adopted_last = 0;            // the last index of the log that the owner adopted
    std::map<LogIndex, uint64_t> hashes;  // of the owner's log from adopted_last on
    std::vector<Configuration> configs;   // of the owner's log, from the formation on
    std::map<Member, LogIndex> prepared;  // durable, in this epoch
    std::set<Member> promisers;           // durable
    bool stray_promised = false;
  };
  struct Identity {
    LogIndex index = 0;
    uint64_t previous_hash = 0;
  };
  struct Chosen {
    uint64_t hash = 0;
    Epoch epoch;  // the first one in which Q members prepared it
  };
  struct Section {
    Epoch epoch;
    std::vector<NodeId> without;
  };
  struct PerNode {
    uint64_t life = 0;
    Epoch view_promised;
    Epoch promised_before;  // before the newest step
    LogIndex commit = 0;
    Epoch served;
    Incarnation incarnation{0};
    Epoch durable_promised;
    std::set<NodeId> prevotes;                               // sent to it since it last raised an epoch
    std::set<std::tuple<Epoch, LogIndex, uint64_t>> tokens;  // sent to it
    std::optional<Section> in_section;
    std::optional<LogIndex> handed_over_at;  // the length of its log when it sent its HANDOVER, until it resumes
  };

  // Rule 19: each process relays a message once, and its TTL falls with every hop.
  struct Passed {
    uint32_t ttl = 0;
    std::set<uint64_t> by;  // lives
  };

  PerNode& StateOf(const ProcessId& who) { return nodes_state_[who.twin ? kNoNode : who.node]; }
  // A message for `node` may also reach a twin.
  std::array<PerNode*, 2> Receivers(uint32_t node) { return {&nodes_state_[NodeId{node}], &nodes_state_[kNoNode]}; }
  void CheckRoute(const ProcessId& who, const peer::v1::Route& route, const LogModel& durable);
  void CheckMail(const ProcessId& who, const peer::v1::Envelope& mail) const;
  void Own(const ProcessId& who, Epoch epoch, const char* what);
  void OnPromiseRequest(const ProcessId& who, Epoch epoch);
  void Register(const Entry& entry);
  void OnAppendEntry(const ProcessId& who, const Entry& entry, const LogEnd& before);
  void OnAdopt(const ProcessId& who, const AdoptLog& adopt, const LogEnd& before, const LogModel& after);
  void OnOwnAdopt(const ProcessId& who, const AdoptLog& adopt, const LogModel& after);
  void CheckFormation(const ProcessId& who, const Metadata& metadata);
  void CheckAdmitted(const ProcessId& who, const char* message) const;
  void Choose(Epoch epoch, LogIndex last, const LogModel& durable);
  void CheckComplete(const ProcessId& who, Epoch epoch, const LogModel& log, const char* when) const;
  void CheckLogClaim(const ProcessId& who, const char* message, Epoch accepted, LogIndex last_index,
                     const LogModel& durable) const;
  void CheckPromiseMessage(const ProcessId& who, const peer::v1::Promise& promise, const LogModel& durable) const;
  void CheckPromisedClaim(const ProcessId& who, const char* message, Epoch promised, const LogModel& durable) const;
  void CheckHandover(const ProcessId& who, NodeId target, const peer::v1::Handover& token,
                     const LogModel& durable) const;
  void CheckSection(const ProcessId& who, const replica::View& view);
  void CheckRaise(const ProcessId& who, const replica::View& view, PerNode* node) const;
  void CheckCommitClaim(const ProcessId& who, const char* message, LogIndex commit) const;

  const size_t nodes_;
  std::map<Epoch, EpochState> epochs_;
  std::unordered_map<uint64_t, Identity> identities_;
  std::vector<Chosen> chosen_;
  std::vector<queue::AppliedState> applied_;
  std::map<NodeId, PerNode> nodes_state_;
  std::string cluster_id_;
  VoterChecks voters_;
  uint64_t reigns_ = 0;
  uint64_t relayed_ = 0;
  std::map<std::tuple<uint32_t, uint64_t, uint64_t>, Passed> passed_;  // by source, its life, sequence
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_CHECKS_PROTOCOL_CHECKS_H_
