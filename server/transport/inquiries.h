// Rules 21 and 22: nodes that have no stream ask each other who they are. Unlike a stream, that works in both
// directions, and between different clusters. It shows a node with the wrong data, and two nodes with one id.
#ifndef FILA_SERVER_TRANSPORT_INQUIRIES_H_
#define FILA_SERVER_TRANSPORT_INQUIRIES_H_

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <condition_variable>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "fila/peer/v1/peer.grpc.pb.h"
#include "server/transport/mesh.h"
#include "server/transport/peer_stream.h"

namespace fila::transport {

// Thread-safe. Callbacks run on any thread.
class Inquiries {
 public:
  // All three outlive this object. `security` can be null.
  Inquiries(StreamHost* host, PeerEvents* events, const security::PeerSecurity* security)
      : host_(host), events_(events), security_(security) {}

  // Asks a listed peer, reports the result as events, and tells `done` whether it answered. `target` is as for
  // MakePeerChannel.
  void AskPeer(const PeerAddress& peer, const std::string& target, const std::function<void(bool)>& done);
  // Takes the place of AskPeer if the peer's name can't be looked up.
  void NoteNoAddress(const PeerAddress& peer);
  // A blank node lets a member of a cluster connect only if that process answers at its listed address. Otherwise any
  // cluster that still lists this machine could take it in. ABORTED: not known yet. FAILED_PRECONDITION: it does not.
  grpc::Status CheckDialer(const peer::v1::Hello& hello);
  // As in Mesh.
  void CheckNewcomer(const PeerAddress& node, const std::function<void(absl::StatusOr<Incarnation>)>& done);
  grpc::Status Answer(const grpc::CallbackServerContext& context, const peer::v1::Hello& asker,
                      peer::v1::InquireResponse* response);
  // Cancels the open questions, and waits for that. No event follows.
  void Stop();

 private:
  using Done = std::function<void(const grpc::Status&, const peer::v1::InquireResponse&)>;
  struct Call {
    std::unique_ptr<peer::v1::PeerService::Stub> stub;
    grpc::ClientContext context;
    peer::v1::InquireRequest request;
    peer::v1::InquireResponse response;
  };

  // The result of the last question to a peer's listed address.
  struct Listed {
    std::string address;
    std::optional<uint64_t> process;  // that answered
    uint64_t dialer = 0;              // the process that waited for this answer
  };

  void Ask(const PeerAddress& node, const std::string& target, const Done& done);
  absl::StatusOr<Incarnation> JudgeNewcomer(const grpc::Status& status, const peer::v1::InquireResponse& response);
  std::string AdviceIfUnlisted(const grpc::Status& refusal) const;
  // Warns if another process than `asker` has the stream. Returns where that one runs, if `asker` is the one to stop.
  std::string NoteTwin(const peer::v1::Hello& asker, const std::string& connection);

  StreamHost* const host_;
  PeerEvents* const events_;
  const security::PeerSecurity* const security_;

  std::mutex mutex_;
  std::condition_variable ended_;
  std::list<Call> calls_;
  size_t busy_ = 0;  // questions and answers that can still cause an event
  bool stopping_ = false;
  std::map<NodeId, uint64_t> processes_;  // that asked last
  std::map<NodeId, uint64_t> dialers_;    // the last processes that CheckDialer has turned away
  std::map<NodeId, Listed> listed_;
  std::map<NodeId, std::chrono::steady_clock::time_point> twin_asked_at_;
};

}  // namespace fila::transport

#endif  // FILA_SERVER_TRANSPORT_INQUIRIES_H_
