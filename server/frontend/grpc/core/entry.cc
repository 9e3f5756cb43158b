#include "server/frontend/grpc/core/entry.h"

#include "absl/strings/str_replace.h"
#include "common/net/ip_address.h"
#include "grpc/grpc_security_constants.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/security/credentials.h"
#include "server/security/refusal_log.h"

namespace fila::api {
namespace {

Refusal CheckCluster(const grpc::CallbackServerContext& context, const Backend& backend) {
  const auto found = context.client_metadata().find("fila-cluster");
  if (found == context.client_metadata().end() || found->second.empty()) return std::nullopt;
  const std::string own = backend.leader().cluster_id;
  if (found->second == own) return std::nullopt;
  return WrongCluster(own);
}

Refusal ReadLamport(const grpc::CallbackServerContext& context, Backend* backend, uint64_t* lamport) {
  *lamport = 0;
  const auto& metadata = context.client_metadata();
  const auto found = metadata.find("fila-lamport");
  if (found == metadata.end() || found->second.empty()) return std::nullopt;
  const std::string_view text(found->second.data(), found->second.size());
  uint64_t parsed = 0;
  if (Refusal refusal = ParseLamport(text, backend->Lamport(0), &parsed)) return refusal;
  *lamport = parsed;
  return std::nullopt;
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

absl::StatusOr<security::Caller> Identify(const grpc::CallbackServerContext& context, const security::Access* access) {
  const security::Proof proof = access == nullptr ? security::Proof() : ProofOf(context);
  absl::StatusOr<security::Caller> caller =
      access == nullptr ? security::Caller::Anyone() : access->Authenticate(proof);
  const bool by_token = access != nullptr && access->TokenDecides(proof);
  if (caller.ok() && !by_token && MayBeFromPage(context)) {
    return absl::UnauthenticatedError(
        "a call with the metadata \"origin\" may come from a web page, so it needs a token of the auth file");
  }
  return caller;
}

Refusal FindCaller(const grpc::CallbackServerContext& context, const security::Access* access,
                   security::Caller* caller) {
  absl::StatusOr<security::Caller> found = Identify(context, access);
  if (!found.ok()) {
    security::LogRefusedLogin(PeerOf(context).empty() ? "http" : "grpc", CallerAddress(context),
                              found.status().message());
    return Unauthenticated(found.status());
  }
  *caller = *std::move(found);
  return std::nullopt;
}

}  // namespace

std::string CallerAddress(const grpc::CallbackServerContext& context) {
  const std::string peer = PeerOf(context);  // "ipv4:192.0.2.1:40000", "ipv6:%5B::1%5D:40000"
  if (peer.empty()) {
    const auto forwarded = context.client_metadata().find(kForwardedAddress);
    if (forwarded == context.client_metadata().end()) return "";
    return {forwarded->second.data(), forwarded->second.size()};
  }
  const size_t host = peer.find(':') + 1;
  const std::string text = absl::StrReplaceAll(peer.substr(host, peer.rfind(':') - host), {{"%5B", ""}, {"%5D", ""}});
  const std::optional<IpAddress> address = IpAddress::Parse(text);  // undoes the mapping of IPv4 to IPv6
  return address ? address->ToString() : text;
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
  arrival->permit.address = CallerAddress(*arrival->context);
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
  if (Refusal refusal = CheckCluster(*context, *door.env->backend)) return refusal;
  if (Refusal refusal = ReadLamport(*context, door.env->backend, &arrival->lamport)) return refusal;
  if (Refusal refusal = FindCaller(*context, door.env->access, &arrival->permit.caller)) return refusal;
  if (arrival->permit.audited()) arrival->permit.address = CallerAddress(*context);
  arrival->until_deadline = UntilDeadline(*context);
  if (arrival->until_deadline == absl::InfiniteDuration()) arrival->until_deadline = door.env->settings.request_timeout;
  arrival->remaining = arrival->until_deadline - kReplyMargin;
  if (door.deadline == Deadline::kChecked && arrival->remaining <= absl::ZeroDuration()) return DeadlineTooShort();
  return std::nullopt;
}

}  // namespace fila::api
