#include "server/frontend/grpc/core/entry.h"

#include "absl/strings/str_replace.h"
#include "common/net/ip_address.h"
#include "grpc/grpc_security_constants.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/security/credentials.h"
#include "server/security/refusal_log.h"

namespace fila::api {
namespace {

// A direct call skips ParseRequest and LargeEnqueues, so it must be too small for their limits. An item has two bytes.
static_assert(kDirectRequestBytesMax <= 2 * connections::kListItemsMax && kDirectRequestBytesMax <= kLargeEnqueueBytes);

// Empty if the call has no such entry.
std::string_view MetadataEntry(const grpc::CallbackServerContext& context, const char* name) {
  const auto found = context.client_metadata().find(name);
  if (found == context.client_metadata().end()) return {};
  return {found->second.data(), found->second.size()};
}

Refusal CheckCluster(const Arrival& arrival) {
  const std::string_view meant =
      arrival.direct != nullptr ? arrival.direct->cluster : MetadataEntry(*arrival.context, "fila-cluster");
  if (meant.empty()) return std::nullopt;
  const std::string own = arrival.env->backend->leader().cluster_id;
  if (meant == own) return std::nullopt;
  return WrongCluster(own);
}

Refusal ReadLamport(Arrival* arrival) {
  const std::string_view text = arrival->direct != nullptr ? "" : MetadataEntry(*arrival->context, "fila-lamport");
  if (text.empty()) return std::nullopt;
  uint64_t parsed = 0;
  if (Refusal refusal = ParseLamport(text, arrival->env->backend->Lamport(0), &parsed)) return refusal;
  arrival->lamport = parsed;
  return std::nullopt;
}

security::Proof ProofOf(const HttpCaller& from) {
  return {.authorization = from.authorization, .certificate = {.leaf = from.certificate, .chain = from.certificate}};
}

security::Proof ProofOf(const grpc::CallbackServerContext& context) {
  const auto& metadata = context.client_metadata();
  const auto authorization = metadata.find("authorization");
  const std::shared_ptr<const grpc::AuthContext> connection = context.auth_context();
  security::Proof proof;
  if (authorization != metadata.end())
    proof.authorization = {authorization->second.data(), authorization->second.size()};
  if (connection != nullptr) proof.certificate = security::CertificateOf(*connection);
  const auto forwarded = metadata.find(kForwardedCertificate);
  if (forwarded != metadata.end() && PeerOf(context).empty()) {
    const absl::string_view certificate(forwarded->second.data(), forwarded->second.size());
    proof.certificate = {.leaf = certificate, .chain = certificate};
  }
  return proof;
}

// Over TLS, a browser speaks HTTP/2, so any page can make it post a gRPC message. It then names the page's origin.
bool MayBeFromPage(const grpc::CallbackServerContext& context) {
  if (!context.client_metadata().contains("origin")) return false;
  const std::shared_ptr<const grpc::AuthContext> connection = context.auth_context();
  if (connection == nullptr) return false;
  const std::vector<grpc::string_ref> kinds =
      connection->FindPropertyValues(GRPC_TRANSPORT_SECURITY_TYPE_PROPERTY_NAME);
  return !kinds.empty() && kinds.front() != "insecure";
}

absl::StatusOr<security::Caller> Identify(const Arrival& arrival) {
  const security::Access* const access = arrival.env->access;
  security::Proof proof;
  if (access != nullptr) proof = arrival.direct != nullptr ? ProofOf(*arrival.direct) : ProofOf(*arrival.context);
  absl::StatusOr<security::Caller> caller =
      access == nullptr ? security::Caller::Anyone() : access->Authenticate(proof);
  const bool by_token = access != nullptr && access->TokenDecides(proof);
  // The HTTP port has its own guard against pages.
  if (caller.ok() && !by_token && arrival.direct == nullptr && MayBeFromPage(*arrival.context)) {
    return absl::UnauthenticatedError(
        "a call with the metadata \"origin\" may come from a web page, so it needs a token of the auth file");
  }
  return caller;
}

Refusal FindCaller(Arrival* arrival) {
  absl::StatusOr<security::Caller> found = Identify(*arrival);
  if (!found.ok()) {
    const bool over_http = arrival->direct != nullptr || PeerOf(*arrival->context).empty();
    security::LogRefusedLogin(over_http ? "http" : "grpc", CallerAddress(*arrival), found.status().message());
    return Unauthenticated(found.status());
  }
  arrival->permit.caller = *std::move(found);
  return std::nullopt;
}

}  // namespace

std::string CallerAddress(const grpc::CallbackServerContext& context) {
  const std::string peer = PeerOf(context);  // "ipv4:192.0.2.1:40000", "ipv6:%5B::1%5D:40000"
  if (peer.empty()) return std::string(MetadataEntry(context, kForwardedAddress));
  const size_t host = peer.find(':') + 1;
  const std::string text = absl::StrReplaceAll(peer.substr(host, peer.rfind(':') - host), {{"%5B", ""}, {"%5D", ""}});
  const std::optional<IpAddress> address = IpAddress::Parse(text);  // undoes the mapping of IPv4 to IPv6
  return address ? address->ToString() : text;
}

std::string CallerAddress(const Arrival& arrival) {
  return arrival.direct != nullptr ? arrival.direct->address : CallerAddress(*arrival.context);
}

EntryService::Door EntryService::DoorOf(const char* method, Deadline deadline) const {
  Door door = LaterDoorOf(method, deadline);
  if (door.rule != nullptr && IsCheckedLater(door.rule->scope)) door.rule = nullptr;
  return door;
}

EntryService::Door EntryService::LaterDoorOf(const char* method, Deadline deadline) const {
  return {env_, RuleOf(name() + "." + method), deadline};
}

grpc::ServerUnaryReactor* EntryService::RefuseLarge(const Door& door, Context* context, size_t counted_bytes,
                                                    const std::optional<connections::Unparsed>& problem) {
  Arrival arrival;
  Refusal refusal = Arrive(door, context, &arrival);
  // Callers retry after an overload, so report that only if the request may be valid.
  if (!refusal) refusal = problem ? BadRequest(*problem) : CheckRequestBytes(counted_bytes, door.env->settings);
  return Refuse(arrival, refusal.value_or(FromCallEnd(CallEnd::kOverloaded)));
}

void EntryService::LogDenied(Arrival* arrival, std::optional<std::string_view> queue) {
  arrival->permit.address = CallerAddress(*arrival);
  arrival->permit.LogDenied(queue);
}

QueueCheck EntryService::CheckOfOwnQueues(Arrival* arrival) {
  return [arrival, logged = false](std::string_view queue) mutable {
    Refusal denied = arrival->permit.Check(queue);
    if (denied && !std::exchange(logged, true)) LogDenied(arrival, queue);
    return denied;
  };
}

void EntryService::RefuseDeniedParts(const v1::SettleRequest& request, SettlePlan* plan, Arrival* arrival) {
  bool logged = false;
  for (int i = 0; i < request.parts_size(); ++i) {
    Refusal& refusal = (*plan)[static_cast<size_t>(i)].refusal;
    if (refusal) continue;
    refusal = AuthorizeTargets(arrival->permit.caller, request.parts(i).complete());
    if (refusal && !std::exchange(logged, true)) LogDenied(arrival, request.queue());
  }
}

Refusal EntryService::Arrive(const Door& door, Context* context, Arrival* arrival) {
  arrival->env = door.env;
  arrival->context = context;
  arrival->permit.rule = door.rule;
  // First: the Lamport times and tokens of another cluster mean nothing here.
  if (Refusal refusal = CheckCluster(*arrival)) return refusal;
  if (Refusal refusal = ReadLamport(arrival)) return refusal;
  if (Refusal refusal = FindCaller(arrival)) return refusal;
  if (arrival->permit.audited()) arrival->permit.address = CallerAddress(*arrival);
  arrival->until_deadline = context == nullptr ? absl::InfiniteDuration() : UntilDeadline(*context);
  if (arrival->until_deadline == absl::InfiniteDuration()) arrival->until_deadline = door.env->settings.request_timeout;
  arrival->remaining = arrival->until_deadline - kReplyMargin;
  if (door.deadline == Deadline::kChecked && arrival->remaining <= absl::ZeroDuration()) return DeadlineTooShort();
  return std::nullopt;
}

}  // namespace fila::api
