#include "server/transport/inquiries.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "common/cluster/save_first.h"
#include "common/text/cut_text.h"
#include "common/text/host_port.h"
#include "server/transport/handshake.h"
#include "server/transport/peer_channel.h"
#include "server/transport/peer_link.h"

namespace fila::transport {
namespace {

constexpr auto kInquiryTimeout = std::chrono::seconds(3);
// Two questions this close together come from the same twin.
constexpr auto kTwinMemory = std::chrono::seconds(10);

// Part of the protocol, so never reword it: other nodes look for this text.
constexpr char kHasNoPeers[] = "this node has no peers";

PeerAnswer AnswerIn(const peer::v1::Hello& hello) {
  PeerAnswer answer{.peer = NodeId{hello.node_id()}, .cluster_id = hello.cluster_id()};
  for (const uint32_t voter : hello.members()) answer.voters.push_back(NodeId{voter});
  return answer;
}

std::string TextOfPeer(const std::string& text) { return std::string(CutText(text, kRefusalBytesMax)); }

// Each cluster has its own ids.
bool SharesIdsWith(const peer::v1::Hello& hello, const std::string& cluster_id) {
  return hello.cluster_id().empty() || hello.cluster_id() == cluster_id;
}

// Completes "the one". A copy of a machine has its settings too. Then only its connection says where it is.
std::string Describe(const peer::v1::Hello& twin, const std::string& connection, const std::string& used) {
  if (twin.advertised_address() != used) return "at " + TextOfPeer(twin.advertised_address());
  const size_t scheme = connection.find(':') + 1;  // as in "ipv4:10.0.0.3:41234"
  return "that has a copy of its settings, on " +
         absl::StrReplaceAll(connection.substr(scheme, connection.rfind(':') - scheme), {{"%5B", ""}, {"%5D", ""}});
}

std::string KeepUsed(const std::string& used, const std::string& other) {
  return absl::StrCat("the one at ", TextOfPeer(used), " is in use. Stop the one ", other);
}

std::string KeepListed(const std::string& listed, const peer::v1::Hello& kept, const std::string& used) {
  return absl::StrCat("the cluster lists the one at ", listed,
                      ", but another one has connected in its place. Stop the one ",
                      used == kept.advertised_address() ? "that has a copy of its settings" : "at " + TextOfPeer(used));
}

std::string KeepEither(const std::string& used, const std::string& other) {
  return absl::StrCat("the one at ", TextOfPeer(used), " is in use, and the one ", other,
                      " is not. Find out which is the real one, and stop the other");
}

}  // namespace

void Inquiries::Ask(const PeerAddress& node, const std::string& target, const Done& done) {
  std::list<Call> made(1);
  const auto call = made.begin();
  *call->request.mutable_hello() = MakeHello(host_->identity(), host_->cluster(), node.id).hello();
  call->context.set_deadline(std::chrono::system_clock::now() + kInquiryTimeout);
  std::unique_lock lock(mutex_);
  if (stopping_) {
    lock.unlock();
    return done(grpc::Status::CANCELLED, {});
  }
  calls_.splice(calls_.end(), made);
  ++busy_;
  lock.unlock();
  call->stub = peer::v1::PeerService::NewStub(MakePeerChannel(node, security_, target));
  const auto on_end = [this, call, done](const grpc::Status& status) {
    const peer::v1::InquireResponse response = std::move(call->response);
    {
      // As in a probe, the connection must be gone before Stop can return.
      std::list<Call> ended;
      const std::lock_guard removing(mutex_);
      ended.splice(ended.end(), calls_, call);
    }
    done(status, response);
    const std::lock_guard ending(mutex_);
    --busy_;
    ended_.notify_all();
  };
  call->stub->async()->Inquire(&call->context, &call->request, &call->response, on_end);
}

void Inquiries::Stop() {
  std::unique_lock lock(mutex_);
  stopping_ = true;
  for (Call& call : calls_) call.context.TryCancel();
  ended_.wait(lock, [this] { return busy_ == 0; });
}

void Inquiries::AskPeer(const PeerAddress& peer, const std::string& target, const std::function<void(bool)>& done) {
  std::unique_lock lock(mutex_);
  const Listed asked{.address = peer.address, .process = std::nullopt, .dialer = dialers_[peer.id]};
  lock.unlock();
  Ask(peer, target,
      [this, id = peer.id, asked, done](const grpc::Status& status, const peer::v1::InquireResponse& response) {
        if (status.error_code() == grpc::StatusCode::CANCELLED) return done(false);
        {
          const std::lock_guard noting(mutex_);
          listed_[id] = asked;
          if (status.ok()) listed_[id].process = response.hello().process();
        }
        PeerAnswer answer{.peer = id, .silent = true};
        if (status.ok() && NodeId{response.hello().node_id()} == id) answer = AnswerIn(response.hello());
        if (status.error_code() == grpc::StatusCode::NOT_FOUND) {
          answer = {
              .peer = id, .refusal = AdviceIfUnlisted(status), .runs_alone = status.error_message() == kHasNoPeers};
        }
        if (status.error_code() == grpc::StatusCode::FAILED_PRECONDITION) {
          answer = {.peer = id, .refusal = TextOfPeer(status.error_message())};
        }
        if (!response.twin_address().empty()) answer = {.peer = id, .refusal = "talks to another node with this id"};
        if (!host_->LinkTo(id)->IsOpen()) events_->OnPeerAnswered(answer);
        if (ParseHostPort(response.twin_address()).ok()) {
          const std::string own = host_->identity().advertised_address;
          events_->OnTwin(host_->self(),
                          KeepUsed(response.twin_address(),
                                   own == response.twin_address() ? "that shows this status" : "at " + own));
          // So that the status of the other one warns too.
          Ask({host_->self(), response.twin_address()}, "",
              [](const grpc::Status&, const peer::v1::InquireResponse&) {});
        }
        done(!answer.silent);
      });
}

void Inquiries::NoteNoAddress(const PeerAddress& peer) {
  if (!host_->LinkTo(peer.id)->IsOpen()) events_->OnPeerAnswered({.peer = peer.id, .silent = true});
  const std::lock_guard lock(mutex_);
  listed_[peer.id] = {.address = peer.address, .process = std::nullopt, .dialer = dialers_[peer.id]};
}

grpc::Status Inquiries::CheckDialer(const peer::v1::Hello& hello) {
  if (!host_->cluster().id.empty() || hello.cluster_id().empty()) return grpc::Status::OK;
  const NodeId id{hello.node_id()};
  std::unique_lock lock(mutex_);
  const Listed listed = listed_[id];
  if (listed.process == hello.process()) return grpc::Status::OK;
  dialers_[id] = hello.process();
  lock.unlock();
  host_->InquireSoon(id);
  if (listed.dialer != hello.process()) return {grpc::StatusCode::ABORTED, "the sender's address is being checked"};
  return {grpc::StatusCode::FAILED_PRECONDITION,
          absl::StrCat("node ", ToInt(host_->self()), " is empty, and joins node ", ToInt(id),
                       " only if that answers at ", listed.address, ": check the `peers` of both")};
}

std::string Inquiries::AdviceIfUnlisted(const grpc::Status& refusal) const {
  const LocalIdentity local = host_->identity();
  if (!host_->cluster().id.empty()) {
    return absl::StrCat(
        "runs, but its `peers` lack node ", ToInt(local.self),
        refusal.error_message() == kHasNoPeers ? ", and it may lead alone. Unless `fila status` shows two sides" : "",
        ": complete the list, and restart it");
  }
  return absl::StrCat("does not know node ", ToInt(local.self), " yet: run `fila cluster add-member ",
                      local.advertised_address, ":", ToInt(local.self), "` in its cluster");
}

void Inquiries::CheckNewcomer(const PeerAddress& node, const std::function<void(absl::StatusOr<Incarnation>)>& done) {
  Ask(node, "", [this, done](const grpc::Status& status, const peer::v1::InquireResponse& response) {
    done(JudgeNewcomer(status, response));
  });
}

absl::StatusOr<Incarnation> Inquiries::JudgeNewcomer(const grpc::Status& status,
                                                     const peer::v1::InquireResponse& response) {
  switch (status.error_code()) {
    case grpc::StatusCode::OK:
      break;
    case grpc::StatusCode::NOT_FOUND:
      return absl::FailedPreconditionError(
          absl::StrCat("its `peers` lack node ", ToInt(host_->self()), ". List all nodes there, and restart it"));
    case grpc::StatusCode::UNIMPLEMENTED:
      return absl::FailedPreconditionError("no current version of Fila answers there. Check the address");
    case grpc::StatusCode::FAILED_PRECONDITION:
    case grpc::StatusCode::UNAUTHENTICATED:
      return absl::FailedPreconditionError(TextOfPeer(status.error_message()));
    default:
      return absl::UnavailableError(TextOfPeer(status.error_message()));
  }
  const peer::v1::Hello& hello = response.hello();
  const NodeId id{hello.node_id()};
  const LocalIdentity local = host_->identity();
  if (const auto why = CheckRelease(hello)) return absl::FailedPreconditionError(*why);
  if (CheckCluster(local, host_->cluster(), hello)) {
    return absl::FailedPreconditionError(
        absl::StrCat("it belongs to another cluster. Stop it, ", kSaveThenEmpty, ", and start it again. ", kPutBack));
  }
  const std::optional<peer::v1::Hello> twin = host_->TwinOf(hello);
  if (id == local.self ? hello.process() != local.process
                       : twin && events_->IsVoter(id, Incarnation{twin->incarnation()})) {
    return absl::AlreadyExistsError("another process votes with that id");
  }
  return Incarnation{hello.incarnation()};
}

grpc::Status Inquiries::Answer(const grpc::CallbackServerContext& context, const peer::v1::Hello& asker,
                               peer::v1::InquireResponse* response) {
  const NodeId id{asker.node_id()};
  const Certificate certificate(security::CertificateOf(*context.auth_context()));
  if (const auto why = host_->CheckCertificate(id, certificate, StreamSide::kAcceptor)) {
    return {grpc::StatusCode::UNAUTHENTICATED, *why};
  }
  const LocalIdentity local = host_->identity();
  if (NodeId{asker.target_id()} != local.self) {
    return {grpc::StatusCode::FAILED_PRECONDITION,
            absl::StrCat("node ", ToInt(local.self), " answers at its address. Check the addresses and the ids")};
  }
  if (local.members.size() == 1 || !std::ranges::binary_search(local.members, id)) {
    return {grpc::StatusCode::NOT_FOUND, local.members.size() == 1 ? kHasNoPeers : "the sender is not among the peers"};
  }
  *response->mutable_hello() = MakeHello(local, host_->cluster(), id).hello();
  std::unique_lock lock(mutex_);
  if (stopping_) return {grpc::StatusCode::UNAVAILABLE, "stopping"};
  ++busy_;
  const bool restarted = std::exchange(processes_[id], asker.process()) != asker.process();
  lock.unlock();
  if (id == local.self) {
    const auto is_open = [&](NodeId other) { return other != id && host_->LinkTo(other)->IsOpen(); };
    if (asker.process() != local.process && SharesIdsWith(asker, host_->cluster().id) &&
        std::ranges::any_of(local.members, is_open)) {
      events_->OnTwin(id,
                      KeepUsed(local.advertised_address, Describe(asker, context.peer(), local.advertised_address)));
    }
  } else {
    response->set_twin_address(NoteTwin(asker, context.peer()));
    // Only the answer from its listed address says what the peer is. But if that may have changed, ask at once.
    if (restarted && !host_->LinkTo(id)->IsOpen()) host_->InquireSoon(id);
  }
  lock.lock();
  --busy_;
  ended_.notify_all();
  return grpc::Status::OK;
}

// The stream of a process that has just ended can still look alive. So it must also be heard between two questions.
std::string Inquiries::NoteTwin(const peer::v1::Hello& asker, const std::string& connection) {
  const NodeId id{asker.node_id()};
  const std::shared_ptr<PeerLink> link = host_->LinkTo(id);
  if (!SharesIdsWith(asker, host_->cluster().id) || !link->RivalOf(asker, {})) return "";
  const auto now = std::chrono::steady_clock::now();
  std::unique_lock lock(mutex_);
  const auto before = std::exchange(twin_asked_at_[id], now);
  const Listed listed = listed_[id];
  lock.unlock();
  const bool dialed = host_->self() < id;  // then the stream leads to the listed address
  if (!dialed) host_->InquireSoon(id);
  const std::optional<peer::v1::Hello> used = link->RivalOf(asker, before);
  if (!used || now - before > kTwinMemory) return "";
  // Being first proves nothing. The listed address does, unless only the other process has the voter's disk.
  const bool used_votes = events_->IsVoter(id, Incarnation{used->incarnation()});
  const bool asker_votes = events_->IsVoter(id, Incarnation{asker.incarnation()});
  const std::string& address = used->advertised_address();
  const std::string other = Describe(asker, connection, address);
  if ((dialed || listed.process == used->process()) && (used_votes || !asker_votes)) {
    events_->OnTwin(id, KeepUsed(address, other));
    return address;
  }
  const bool keep_asker = !dialed && listed.process == asker.process() && (asker_votes || !used_votes);
  events_->OnTwin(id, keep_asker ? KeepListed(listed.address, asker, address) : KeepEither(address, other));
  return "";
}

}  // namespace fila::transport
