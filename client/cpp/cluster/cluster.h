// Chooses the node for the calls: finds the leader and follows it.
//
// A search asks all known nodes at once, and repeats this after short, growing pauses, until a node says that it leads.
// If a node names a leader that can't be reached within Options::leader_patience, the search chooses the node that
// named it, which forwards calls. A node that does not vote is the last choice, and is kept only until a voter answers.
//
// The client learns the voters from the answers, and forgets all other addresses except the given servers. It also asks
// while it is idle, because all nodes could be replaced before its next call.
//
// While calls wait, a regular check watches the chosen node. A broken connection, silence or news of another leader
// starts a new search. Until it has a result, calls continue through the old node. Those that still wait there
// afterwards are moved if that node falls silent, or stays without a leader.
//
// Only the given servers decide which cluster is meant. A discovered address can be chosen only while its current
// connection has reported that cluster's id. A server that may be a wiped founder is followed only if no voter answers.
// If the given servers disagree, node_ranking.h says which one to believe. An answer that another one could overrule
// waits briefly for the rest, and a later one still corrects the choice.
//
// A question that stays unanswered is not cancelled: the network may be slow. Instead, a scout asks again on a new
// connection, which also looks the name up again. If only the scout is answered, its connection takes over.
//
// With Via::kServers, a search chooses the first server that answers, and learns no members. It skips those
// that another server overrules.
//
// Threads: the state belongs to the client's loop. Public functions are thread-safe.
#ifndef FILA_CLIENT_CPP_CLUSTER_CLUSTER_H_
#define FILA_CLIENT_CPP_CLUSTER_CLUSTER_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "client/cpp/base/backoff.h"
#include "client/cpp/base/loop.h"
#include "client/cpp/cluster/node.h"
#include "client/cpp/cluster/patience.h"
#include "client/cpp/cluster/roster.h"
#include "client/cpp/cluster/status_question.h"
#include "client/cpp/cluster/survey.h"
#include "common/cluster/ids.h"
#include "fila/v1/cluster.pb.h"

namespace fila::client {

struct Runtime;

// Addresses to remember. Further members are ignored.
inline constexpr size_t kNodesMax = 64;

// A long call that is tied to the chosen node. The cluster calls these on the loop.
class Stream {
 public:
  enum class Previous { kAnswers, kSilent };  // how the stream's node behaved when another one was chosen

  // Another node was chosen.
  virtual void OnTarget(const Node::Ptr& node, Previous previous) = 0;
  // The size of what is unconfirmed, if the stream goes to `node`; otherwise 0.
  virtual size_t BytesFor(const Node::Ptr& node) = 0;

 protected:
  ~Stream() = default;
};

class Cluster {
 public:
  using NodePtr = std::shared_ptr<Node>;
  using OnNode = absl::AnyInvocable<void(NodePtr) &&>;

  explicit Cluster(Runtime& runtime);

  // Call this before the first call. `stream` must live until the loop has ended.
  void Attach(Stream* stream) { stream_ = stream; }

  // The node to call now; null if none is known.
  NodePtr target() const;
  // Calls `then` on the loop with the node to call. At the deadline, or when the client stops, calls it with null.
  void WhenTarget(SteadyTime deadline, OnNode then);

  // Reports a broken call to `node`. The client then looks for another node, or waits until this one is back. If
  // the node is outdated, a new one with the same address replaces it.
  void ReportBroken(NodePtr node);
  // Reports the epoch in an answer of `node`. If it changed, the leader may have moved.
  void NoteEpoch(const NodePtr& node, std::string_view epoch);

  // While there are calls, the chosen node is checked often. While there are only polls, less often.
  void Begin(Load load);
  void End(Load load);

  // The configured servers, in their given order.
  std::vector<NodePtr> Configured() const;
  // The other voters that have answered.
  std::vector<NodePtr> Learned() const;
  // Why no node could be chosen yet, for people; empty if unknown.
  std::string problem() const { return survey_.Describe(); }
  // The last one measured; zero before that.
  absl::Duration round_trip() const { return absl::Milliseconds(round_trip_ms_.load()); }

  // Cancels all unfinished calls. Part of stopping the client.
  void Stop();

 private:
  // One known node. Loop only.
  struct Peer {
    NodePtr node;
    bool given = false;           // one of Options::servers
    std::string cluster_id = {};  // in its last answer; empty: unknown
    uint32_t node_id = 0;         // 0: has not answered yet, or belongs to another cluster
    bool led = false;             // its last answer named a leader
    bool asked = false;           // a question is unanswered
    bool silent = false;          // the last question failed, or its answer is late
    bool pausing = false;         // a timer will ask again
    SteadyTime asked_at{};
    SteadyTime avoid_until{};  // until then, don't choose it as the leader: it could not be reached
    Backoff pause;
    uint64_t answers_seen = 0;
    std::string answered_from = {};  // the IP address and port
    SteadyTime renewed_at{};         // when `node` was made
    NodePtr scout = nullptr;
    SteadyTime scouted_at{};
    bool unreachable = false;  // the last scout got no answer
    bool forgotten = false;    // no longer in peers_
    bool stray = false;        // it is set aside, or leads alone although its cluster has newer voters
    bool heard = false;        // a question has ended, with or without an answer
    std::optional<v1::GetClusterStatusResponse> answer = std::nullopt;  // to the last question, if it is given
  };
  struct RollCall {
    std::shared_ptr<Peer> suspect = nullptr;
    std::string cluster_id = {};  // that it has reported
    SteadyTime until{};           // a question that fails before this is repeated
    size_t unanswered = 0;
    bool needs_leader = false;  // a voter without one does not count
    bool voter_answered = false;
  };
  struct Waiting {
    uint64_t id;
    OnNode then;
  };
  using PeerPtr = std::shared_ptr<Peer>;

  // In cluster_contact.cc.
  void Ask(const PeerPtr& peer);
  absl::Duration TimeToUpload(const Peer& peer) const;
  static bool Unanswered(const Peer& peer, absl::Duration longer_than);
  // Whether a slow network explains why its question is still unanswered.
  bool MayBeSlow(const Peer& peer) const;
  NodePtr NodeForQuestion(const std::string& address, absl::Duration timeout) const;
  // Sends one if the peer's answer is late.
  void SendScout(const PeerPtr& peer);
  void OnScoutAnswered(const PeerPtr& peer, const std::string& from);
  void Replace(const PeerPtr& peer, NodePtr fresh);
  void Retire(NodePtr node);
  void DropRetired();

  // In cluster_members.cc.
  bool ComparesServers() const;
  // Whether the peer's answer must wait, because other given servers may overrule it.
  bool AwaitsComparison(const v1::GetClusterStatusResponse& answer);
  bool IsOverruled(const Peer& peer) const;
  // Whether a new connection to the peer must be checked before it gets calls.
  bool IsChecked(const Peer& peer) const;
  void FollowCluster(const PeerPtr& peer, const v1::GetClusterStatusResponse& answer);
  // Asks all addresses for a while. If no voter answers, switches to the suspect's cluster.
  void CallRoll(const PeerPtr& suspect);
  void AskInRollCall(const std::string& address);
  void NoteInRollCall(const v1::GetClusterStatusResponse& answer);
  void SwitchCluster(const std::string& cluster_id);
  bool InCluster(const Peer& peer) const;
  bool Votes(const Peer& peer) const { return roster_.Votes(peer.node_id); }
  bool ChoseNonVoter() const;
  // Makes another cluster at this address refuse calls. A given server needs that only if it is checked, or once the
  // members have changed.
  void ExpectCluster(const Peer& peer) const;
  void Learn(const v1::GetClusterStatusResponse& answer);
  void AddVoters();
  void ForgetNonVoters();
  // Repeats itself until the client stops.
  void Refresh();

  // Like target(), even if its connection is gone.
  NodePtr chosen() const;
  // If `node` is the chosen one, then none is.
  void Unchoose(const NodePtr& node);
  void AddPeer(const std::string& address);
  void Search();
  void AskAgain(const PeerPtr& peer);
  void OnAnswer(const PeerPtr& peer, const v1::GetClusterStatusResponse& answer);
  void OnDirectAnswer(const PeerPtr& peer, const v1::GetClusterStatusResponse& answer);
  void OnOutsider(const PeerPtr& peer, const v1::GetClusterStatusResponse& answer);
  void OnFailure(const PeerPtr& peer, const grpc::Status& status);
  void OnForeignLeader(const PeerPtr& peer, const v1::GetClusterStatusResponse& answer);
  PeerPtr FindPeer(const NodePtr& node) const;
  PeerPtr FindLeader(const v1::GetClusterStatusResponse& answer) const;
  void SetFallback(const PeerPtr& peer);
  void SettleForFallback();
  bool KeepsChosenNode(const PeerPtr& other) const;
  void Settle(const PeerPtr& peer);
  bool Needed() const;
  void Tick();
  void Watch(const PeerPtr& peer);
  void WatchFormerChoices(const Peer& current);
  void StartTicking();
  void NoteStall();

  Runtime& runtime_;
  Stream* stream_ = nullptr;

  // Loop only.
  std::vector<PeerPtr> peers_;
  bool searching_ = false;
  std::vector<NodePtr> retired_;  // replaced, but calls still have them
  Patience patience_;
  Roster roster_;
  RollCall roll_call_;
  std::optional<SteadyTime> comparison_ends_;
  PeerPtr fallback_;        // the node to choose if the leader that it names does not answer
  PeerPtr absent_leader_;   // that leader
  SteadyTime fallback_at_;  // when to choose the fallback
  Epoch newest_;            // the newest epoch in this cluster's answers that named a leader
  Epoch chosen_in_;         // newest_ when the node was chosen
  SteadyTime chosen_at_;    // when the chosen node, or its epoch, last changed
  Loop::TimerId tick_ = 0;
  SteadyTime last_watch_;
  SteadyTime last_watch_of_given_;
  bool stuck_ = false;  // at the last tick, calls were waiting, and no answer had come since the tick before
  uint64_t last_waiting_ = 0;
  std::vector<Waiting> waiting_;
  std::optional<SteadyTime> stalled_since_;  // calls have been waiting since then without any answer
  uint64_t answers_before_stall_ = 0;
  bool stall_reported_ = false;

  std::atomic<int64_t> round_trip_ms_{0};
  std::atomic<int> calls_{0};
  std::atomic<int> polls_{0};
  std::atomic<int> pace_{0};  // how often the chosen node is checked: kIdle, kLeisurely or kClose

  mutable std::mutex mutex_;
  std::vector<NodePtr> given_;
  std::vector<NodePtr> learned_;
  NodePtr target_;
  bool target_checked_ = false;
  std::string target_epoch_;
  Survey survey_;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_CLUSTER_CLUSTER_H_
