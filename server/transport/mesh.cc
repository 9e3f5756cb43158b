#include "server/transport/mesh.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <random>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/invariant.h"
#include "common/base/uuid.h"
#include "fila/peer/v1/peer.grpc.pb.h"
#include "server/transport/accepted_stream.h"
#include "server/transport/backoff.h"
#include "server/transport/dialed_stream.h"
#include "server/transport/handshake.h"
#include "server/transport/inquiries.h"
#include "server/transport/name_lookup.h"
#include "server/transport/peer_link.h"
#include "server/transport/peer_stream.h"
#include "server/transport/probe.h"
#include "server/transport/raw_call.h"
#include "server/transport/rejection_log.h"
#include "server/transport/timer.h"

namespace fila::transport {
namespace {

using std::chrono::milliseconds;
using std::chrono::nanoseconds;
using std::chrono::seconds;

// For the whole handshake, until both sides have sent Hello.
constexpr milliseconds kHandshakeTimeout{1'000};
// An attempt that fails within this time was refused. One that takes longer got lost in the network.
constexpr milliseconds kRefusedWithin{500};
// A stream that was open for at least this long is reopened at once.
constexpr milliseconds kSteadyStream{1'000};
constexpr Backoff::Range kRetry{.initial = milliseconds(20), .max = milliseconds(500)};
// After an accepted stream broke, gives a living dialer time to come back.
constexpr milliseconds kProbeAfter{30};
// Slower, because a person has to fix the cause first.
constexpr Backoff::Range kRetryRejected{.initial = milliseconds(250), .max = seconds(5)};
// An attempt waits this long for a new answer about its peer's name. Then it uses the previous one.
constexpr milliseconds kLookupPatience{200};
constexpr milliseconds kLookupPoll{2};
// A first lookup that takes longer than this is reported.
constexpr seconds kLookupSlow{2};
// How often a peer without a stream is asked who it is. After each question without an answer, the pause grows by as
// much, up to the limit.
constexpr milliseconds kInquireEvery{1'000};
constexpr int kInquiryPausesMax = 5;
// Limits on open and half-open streams: so many for each peer, plus the spare ones.
constexpr size_t kStreamsPerPeerMax = 4;
constexpr size_t kStreamsSpare = 16;

// Whether the connection failed only because of the certificate at its other end. gRPC reports every failure to connect
// with the same code, so this looks at the text.
bool TlsFailed(const grpc::Status& status) {
  return status.error_code() == grpc::StatusCode::UNAVAILABLE &&
         (absl::StrContains(status.error_message(), "verification check failed") ||
          absl::StrContains(status.error_message(), "CERTIFICATE_VERIFY_FAILED"));
}

// Containers lose their names when they end, so this counts as a refused connection.
bool NameIsGone(const NameLookup::Answer& found) {
  return found.pending_for == nanoseconds(0) && absl::IsNotFound(found.target.status());
}

using RawPeerService = peer::v1::PeerService::WithRawCallbackMethod_Exchange<
    peer::v1::PeerService::WithRawCallbackMethod_Inquire<peer::v1::PeerService::Service>>;

class GrpcMesh final : public Mesh, private StreamHost, private RawPeerService {
 public:
  GrpcMesh(const MeshOptions& options, PeerEvents* events)
      : options_(options), incarnation_(options.incarnation), security_(options.security), events_(events) {
    SetPeers(options.peers.All());
  }

  ~GrpcMesh() override { Stop(); }

  grpc::Service* service() override { return this; }

  void Start() override { timer_.Start(); }

  void Send(peer::v1::Envelope envelope) override {
    envelope.set_source(ToInt(self()));
    envelope.set_incarnation(ToInt(incarnation_.load()));
    const std::shared_ptr<PeerLink> link = LinkTo(NodeId{envelope.target()});
    if (link == nullptr) {
      unaddressed_.fetch_add(1, std::memory_order_relaxed);
      return;
    }
    link->Send(std::move(envelope));
  }

  void SetPeers(const PeerAddresses& peers) override;
  void CheckNewcomer(const PeerAddress& node, const std::function<void(absl::StatusOr<Incarnation>)>& done) override {
    inquiries_.CheckNewcomer(node, done);
  }
  void Recheck() override;
  void ChangeIncarnation(Incarnation incarnation) override;
  void Stop() override;
  MeshStats Stats() const override;
  std::map<NodeId, std::string> PageUrls() const override;
  std::string page_url() const override { return options_.page_url; }

 private:
  // When to dial again. Only dialers use this.
  struct Retry {
    Backoff failed{kRetry};
    Backoff rejected{kRetryRejected};
  };

  // When to ask a peer who it is.
  struct Inquiry {
    bool open = false;
    int unanswered = 0;  // in a row
    int pauses_left = 0;
  };

  ExchangeReactor* Exchange(grpc::CallbackServerContext* context) override;
  grpc::ServerUnaryReactor* Inquire(grpc::CallbackServerContext* context, const grpc::ByteBuffer* in,
                                    grpc::ByteBuffer* out) override {
    return AnswerRawCall<peer::v1::InquireRequest, peer::v1::InquireResponse>(
        context, *in, out,
        [&](const auto& request, auto* response) { return inquiries_.Answer(*context, request.hello(), response); });
  }

  NodeId self() const override { return options_.self; }
  LocalIdentity identity() const override;
  LocalCluster cluster() const override { return {.id = events_->ClusterId(), .voters = events_->Voters()}; }
  std::shared_ptr<PeerLink> LinkTo(NodeId peer) override;
  std::optional<std::string> CheckCertificate(NodeId peer, const Certificate& certificate,
                                              StreamSide side) const override;
  std::optional<peer::v1::Hello> TwinOf(const peer::v1::Hello& hello) override;
  grpc::Status CheckDialer(const peer::v1::Hello& hello) override { return inquiries_.CheckDialer(hello); }
  void InquireSoon(NodeId peer) override;
  void ReportRejection(NodeId peer, const std::string& reason) override;
  void ReportAccepted(NodeId peer) override;
  void OnStreamDone(PeerStream* stream, const StreamEnd& end) override;

  void ScheduleDial(std::shared_ptr<PeerLink> link, nanoseconds delay);
  std::map<NodeId, std::shared_ptr<PeerLink>> Links() const;
  // Looks the peer's name up, and calls `use` on the timer's thread. Returns false instead if the peer is not listed.
  using UseAnswer = std::function<void(const PeerAddress&, const NameLookup::Answer&)>;
  bool LookUp(NodeId id, UseAnswer use);
  void AwaitAnswer(const PeerAddress& peer, UseAnswer use);
  void Dial(const PeerAddress& peer, const NameLookup::Answer& found);
  // Checks whether the dialer of a broken stream is still alive.
  void ProbeDialer(const PeerAddress& peer, const NameLookup::Answer& found);
  // These two run on the timer's thread.
  void InquireRegularly(NodeId peer);
  void AskWhoItIs(NodeId peer);
  // Adds a stream to streams_ and limits the time for its handshake. Null while stopping or if `streams_max` are open.
  std::shared_ptr<PeerStream> AddStream(StreamSide side, NodeId dialed, size_t streams_max);
  // Reports why a dialed stream ended, if people or the node must know, and returns when to dial again.
  nanoseconds AfterDialed(const StreamEnd& end);

  const MeshOptions options_;
  const uint64_t process_ = RandomNumber() | 1;
  std::atomic<Incarnation> incarnation_;
  const security::PeerSecurity* const security_;  // null: peers are trusted without a check
  PeerEvents* const events_;
  mutable std::mutex links_mutex_;                     // no other is locked while it is held
  std::map<NodeId, std::shared_ptr<PeerLink>> links_;  // only grows
  bool links_muted_ = false;
  std::map<std::string, NameLookup> names_;  // by address; only for the timer's thread
  std::map<NodeId, Inquiry> asked_;          // the same
  Inquiries inquiries_{this, events_, security_};
  std::atomic<uint64_t> unaddressed_{0};
  std::set<NodeId> nameless_;  // non-voters whose failed lookup was reported; only for the timer's thread
  Timer timer_;

  // Held while a rejection is reported.
  std::mutex rejections_mutex_;
  RejectionLog rejections_;
  bool muted_ = false;

  std::mutex mutex_;
  std::condition_variable done_;
  bool stopping_ = false;
  uint64_t streams_made_ = 0;
  std::map<PeerStream*, std::shared_ptr<PeerStream>> streams_;
  std::set<std::shared_ptr<Probe>> probes_;
  std::map<NodeId, Retry> retries_;
  std::minstd_rand random_{std::random_device{}()};
};

LocalIdentity GrpcMesh::identity() const {
  LocalIdentity local{.self = self(),
                      .incarnation = incarnation_.load(),
                      .advertised_address = options_.advertised_address,
                      .page_url = options_.page_url,
                      .members = {self()},
                      .process = process_};
  for (const auto& [id, address] : options_.peers.All()) local.members.push_back(id);
  std::sort(local.members.begin(), local.members.end());
  return local;
}

// A peer has its link before it is listed.
void GrpcMesh::SetPeers(const PeerAddresses& peers) {
  FILA_INVARIANT(!peers.contains(kNoNode) && !peers.contains(self()), "a peer is another node");
  const PeerAddresses before = options_.peers.All();
  std::vector<std::shared_ptr<PeerLink>> added;
  {
    const std::lock_guard lock(links_mutex_);
    if (links_muted_) return;
    for (const auto& [id, address] : peers) {
      if (!links_.contains(id)) added.push_back(links_[id] = std::make_shared<PeerLink>(id, events_));
    }
  }
  options_.peers.Set(peers);
  for (const auto& [id, address] : peers) {
    if (self() < id && before.contains(id) && before.at(id) != address) LinkTo(id)->Cut();
  }
  for (const std::shared_ptr<PeerLink>& link : added) {
    if (self() < link->peer()) ScheduleDial(link, nanoseconds(0));
    timer_.After(nanoseconds(0), [this, id = link->peer()] { InquireRegularly(id); });
  }
}

std::map<NodeId, std::shared_ptr<PeerLink>> GrpcMesh::Links() const {
  const std::lock_guard lock(links_mutex_);
  return links_;
}

void GrpcMesh::Recheck() {
  if (security_ == nullptr) return;
  std::vector<std::shared_ptr<PeerStream>> streams;
  {
    std::lock_guard lock(mutex_);
    if (stopping_) return;
    for (const auto& [key, stream] : streams_) streams.push_back(stream);
  }
  for (const auto& stream : streams) stream->Recheck();
}

void GrpcMesh::ChangeIncarnation(Incarnation incarnation) {
  const std::lock_guard lock(mutex_);
  incarnation_ = incarnation;
  for (const auto& [key, stream] : streams_) stream->Cut();
}

void GrpcMesh::Stop() {
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  {
    std::lock_guard lock(links_mutex_);
    links_muted_ = true;
  }
  for (const auto& [id, link] : Links()) link->Mute();
  {
    std::lock_guard lock(rejections_mutex_);
    muted_ = true;
  }
  timer_.Stop();
  inquiries_.Stop();
  std::unique_lock lock(mutex_);
  for (const auto& [key, stream] : streams_) stream->Cut();
  for (const auto& probe : probes_) probe->Cancel();
  done_.wait(lock, [this] { return streams_.empty() && probes_.empty(); });
}

MeshStats GrpcMesh::Stats() const {
  MeshStats sum;
  sum.dropped_unconnected = unaddressed_.load(std::memory_order_relaxed);
  for (const auto& [id, link] : Links()) {
    const MeshStats one = link->Stats();
    sum.queued += one.queued;
    sum.dropped_unconnected += one.dropped_unconnected;
    sum.dropped_bulk += one.dropped_bulk;
    sum.dropped_control += one.dropped_control;
    sum.dropped_too_large += one.dropped_too_large;
  }
  return sum;
}

std::map<NodeId, std::string> GrpcMesh::PageUrls() const {
  std::map<NodeId, std::string> urls;
  for (const auto& [id, link] : Links()) urls.emplace(id, link->page_url());
  return urls;
}

ExchangeReactor* GrpcMesh::Exchange(grpc::CallbackServerContext* context) {
  if (security_ != nullptr) {
    const auto node = security_->Identify(security::CertificateOf(*context->auth_context()), security::Role::kClient);
    if (!node.ok()) return RefuseStream({grpc::StatusCode::UNAUTHENTICATED, std::string(node.status().message())});
  }
  const size_t streams_max = Links().size() * kStreamsPerPeerMax + kStreamsSpare;
  std::shared_ptr<PeerStream> stream = AddStream(StreamSide::kAcceptor, kNoNode, streams_max);
  if (stream == nullptr) return RefuseStream({grpc::StatusCode::UNAVAILABLE, "too many peer streams are open"});
  return AcceptStream(context, std::move(stream));
}

std::shared_ptr<PeerLink> GrpcMesh::LinkTo(NodeId peer) {
  const std::lock_guard lock(links_mutex_);
  const auto found = links_.find(peer);
  return found == links_.end() ? nullptr : found->second;
}

std::optional<std::string> GrpcMesh::CheckCertificate(NodeId peer, const Certificate& certificate,
                                                      StreamSide side) const {
  if (security_ == nullptr) return std::nullopt;
  const absl::StatusOr<NodeId> node =
      security_->Identify({.leaf = certificate.leaf, .chain = certificate.chain},
                          side == StreamSide::kAcceptor ? security::Role::kClient : security::Role::kServer);
  if (!node.ok()) return absl::StrCat("node ", ToInt(peer), " was not authenticated: ", node.status().message());
  if (*node == peer) return std::nullopt;
  return absl::StrCat("a node says that it is ", ToInt(peer), " and shows the certificate of node ", ToInt(*node));
}

// The process that works keeps its stream, unless only the other one has the voter's disk.
std::optional<peer::v1::Hello> GrpcMesh::TwinOf(const peer::v1::Hello& hello) {
  const NodeId id{hello.node_id()};
  const std::shared_ptr<PeerLink> link = LinkTo(id);
  if (link == nullptr) return std::nullopt;
  std::optional<peer::v1::Hello> twin =
      link->RivalOf(hello, std::chrono::steady_clock::now() - options_.stream_silence);
  const auto votes = [&](const peer::v1::Hello& of) { return events_->IsVoter(id, Incarnation{of.incarnation()}); };
  return twin && votes(hello) && !votes(*twin) ? std::nullopt : twin;
}

void GrpcMesh::InquireRegularly(NodeId peer) {
  timer_.After(kInquireEvery, [this, peer] { InquireRegularly(peer); });
  if (--asked_[peer].pauses_left <= 0 && !LinkTo(peer)->IsOpen()) AskWhoItIs(peer);
}

void GrpcMesh::InquireSoon(NodeId peer) {
  timer_.After(nanoseconds(0), [this, peer] { AskWhoItIs(peer); });
}

void GrpcMesh::AskWhoItIs(NodeId peer) {
  if (asked_[peer].open) return;
  const auto done = [this, peer](bool answered) {
    timer_.After(nanoseconds(0), [this, peer, answered] {
      const int unanswered = answered ? 0 : std::min(asked_[peer].unanswered + 1, kInquiryPausesMax);
      asked_[peer] = {.unanswered = unanswered, .pauses_left = unanswered};
    });
  };
  asked_[peer].open = LookUp(peer, [this, done](const PeerAddress& address, const NameLookup::Answer& found) {
    if (found.target.ok()) return inquiries_.AskPeer(address, *found.target, done);
    inquiries_.NoteNoAddress(address);
    done(false);
  });
}

void GrpcMesh::ReportRejection(NodeId peer, const std::string& reason) {
  std::lock_guard lock(rejections_mutex_);
  if (muted_ || !rejections_.Admit(peer, reason, RejectionLog::Clock::now())) return;
  events_->OnPeerRejected(peer, reason);
}

void GrpcMesh::ReportAccepted(NodeId peer) {
  std::lock_guard lock(rejections_mutex_);
  rejections_.Forget(peer);
}

void GrpcMesh::ScheduleDial(std::shared_ptr<PeerLink> link, nanoseconds delay) {
  timer_.After(delay, [this, link = std::move(link)] {
    if (!LookUp(link->peer(), std::bind_front(&GrpcMesh::Dial, this))) ScheduleDial(link, kRetry.max);
  });
}

bool GrpcMesh::LookUp(NodeId id, UseAnswer use) {
  const std::optional<PeerAddress> peer = options_.peers.Find(id);
  if (!peer) return false;
  names_.try_emplace(peer->address, peer->address).first->second.Refresh();
  AwaitAnswer(*peer, std::move(use));
  return true;
}

void GrpcMesh::AwaitAnswer(const PeerAddress& peer, UseAnswer use) {
  const NameLookup::Answer found = names_.at(peer.address).Newest();
  if (found.pending_for == nanoseconds(0) || found.pending_for >= kLookupPatience) return use(peer, found);
  timer_.After(kLookupPoll, [this, peer, use = std::move(use)] { AwaitAnswer(peer, use); });
}

void GrpcMesh::Dial(const PeerAddress& peer, const NameLookup::Answer& found) {
  const std::shared_ptr<PeerLink> link = LinkTo(peer.id);
  if (found.target.ok()) {
    std::shared_ptr<PeerStream> stream = AddStream(StreamSide::kDialer, peer.id, SIZE_MAX);
    if (stream != nullptr) DialStream(peer, security_, *found.target, std::move(stream));
    return;
  }
  if (NameIsGone(found)) link->ReportRefusedConnection();
  if (found.pending_for == nanoseconds(0) || found.pending_for >= kLookupSlow) {
    // A node that does not vote can stay in the list long after its name is gone, so one report is enough.
    const std::vector<NodeId> voters = events_->Voters();
    if (voters.empty() || std::ranges::binary_search(voters, peer.id) || nameless_.insert(peer.id).second) {
      ReportRejection(peer.id, absl::StrCat("can't look up ", peer.address, ": ", found.target.status().message()));
    }
  }
  StreamEnd failed;
  failed.dialed = peer.id;
  ScheduleDial(link, AfterDialed(failed));
}

std::shared_ptr<PeerStream> GrpcMesh::AddStream(StreamSide side, NodeId dialed, size_t streams_max) {
  std::shared_ptr<PeerStream> stream;
  {
    std::lock_guard lock(mutex_);
    if (stopping_ || streams_.size() >= streams_max) return nullptr;
    stream = std::make_shared<PeerStream>(
        PeerStream::Options{.host = this, .side = side, .dialed = dialed, .number = ++streams_made_});
    streams_.emplace(stream.get(), stream);
  }
  timer_.After(kHandshakeTimeout, [weak = std::weak_ptr<PeerStream>(stream)] {
    if (const auto late = weak.lock()) late->CutUnlessOpen();
  });
  return stream;
}

void GrpcMesh::ProbeDialer(const PeerAddress& peer, const NameLookup::Answer& found) {
  const std::shared_ptr<PeerLink> link = LinkTo(peer.id);
  if (link->IsOpen()) return;
  if (NameIsGone(found)) link->ReportRefusedConnection();
  if (!found.target.ok()) return;
  const std::shared_ptr<Probe> probe = Probe::Make(peer, security_, *found.target);
  {
    std::lock_guard lock(mutex_);
    if (stopping_) return;
    probes_.insert(probe);
  }
  timer_.After(kRefusedWithin, [weak = std::weak_ptr<Probe>(probe)] {
    if (const auto late = weak.lock()) late->Cancel();
  });
  probe->Start([this, link, key = std::weak_ptr<Probe>(probe)](ProbeResult result) {
    if (result == ProbeResult::kRefused) link->ReportRefusedConnection();
    std::lock_guard lock(mutex_);
    probes_.erase(key.lock());
    done_.notify_all();
  });
}

void GrpcMesh::OnStreamDone(PeerStream* stream, const StreamEnd& end) {
  if (end.dialed != kNoNode) {
    ScheduleDial(LinkTo(end.dialed), AfterDialed(end));
  } else if (end.peer != kNoNode) {
    timer_.After(kProbeAfter, [this, id = end.peer] { LookUp(id, std::bind_front(&GrpcMesh::ProbeDialer, this)); });
  }
  // This must come last: once the last stream is gone, Stop returns.
  std::lock_guard lock(mutex_);
  streams_.erase(stream);
  done_.notify_all();
}

nanoseconds GrpcMesh::AfterDialed(const StreamEnd& end) {
  const grpc::StatusCode code = end.status.error_code();
  std::optional<std::string> rejection = end.refusal;
  if (!rejection && !end.open_for) {
    if (code == grpc::StatusCode::UNAUTHENTICATED || TlsFailed(end.status)) {
      rejection = absl::StrCat("no connection to node ", ToInt(end.dialed), ": ", end.status.error_message());
    }
    if (code == grpc::StatusCode::FAILED_PRECONDITION) rejection = end.status.error_message();
    if (code == grpc::StatusCode::UNIMPLEMENTED) {
      rejection = absl::StrCat("no node of Fila answers at ", options_.peers.All()[end.dialed],
                               ": check the addresses of the peers");
    }
  }
  if (rejection) {
    ReportRejection(end.dialed, *rejection);
  } else if (!end.open_for && code == grpc::StatusCode::UNAVAILABLE && end.life < kRefusedWithin) {
    LinkTo(end.dialed)->ReportRefusedConnection();
  }

  std::lock_guard lock(mutex_);
  Retry& retry = retries_[end.dialed];
  const double random = std::uniform_real_distribution<double>(0.0, 1.0)(random_);
  if (rejection) return retry.rejected.Next(random);
  retry.rejected.Reset();
  if (!end.open_for || *end.open_for < kSteadyStream) return retry.failed.Next(random);
  retry.failed.Reset();
  return nanoseconds(0);
}

}  // namespace

std::unique_ptr<Mesh> Mesh::Make(const MeshOptions& options, PeerEvents* events) {
  return std::make_unique<GrpcMesh>(options, events);
}

}  // namespace fila::transport
