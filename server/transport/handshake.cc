#include "server/transport/handshake.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/version.h"
#include "server/queue/apply_version.h"

namespace fila::transport {
namespace {

using peer::v1::Envelope;
using peer::v1::Hello;

// Escapes and shortens a peer's text for a log line.
std::string Escaped(const std::string& text) {
  constexpr size_t kBytesMax = 64;
  return absl::StrCat("\"", absl::CHexEscape(text.substr(0, kBytesMax)), "\"");
}

std::string Join(const std::vector<uint32_t>& ids) {
  constexpr size_t kShownIdsMax = 16;
  if (ids.size() <= kShownIdsMax) return absl::StrJoin(ids, ",");
  return absl::StrCat(absl::StrJoin(ids.begin(), ids.begin() + kShownIdsMax, ","), ",...");
}

std::vector<uint32_t> ToInts(const std::vector<NodeId>& nodes) {
  std::vector<uint32_t> ids;
  for (NodeId id : nodes) ids.push_back(ToInt(id));
  return ids;
}

// For Hello.members.
std::vector<uint32_t> MemberInts(const LocalIdentity& local, const LocalCluster& cluster) {
  return ToInts(cluster.voters.empty() ? local.members : cluster.voters);
}

// Checks the form of the message before anything trusts its content.
std::optional<std::string> CheckFormat(const LocalIdentity& local, const Envelope& first) {
  if (!first.has_hello()) return "the first message of a peer stream must be a Hello";
  const uint32_t version = first.hello().format_version();
  if (version > kPeerFormatVersion) {
    return absl::StrCat("node ", first.hello().node_id(), " uses peer format ", version, ", node ", ToInt(local.self),
                        " understands formats up to ", kPeerFormatVersion, ": update node ", ToInt(local.self));
  }
  if (version == 0) return absl::StrCat("node ", first.hello().node_id(), " sent no peer format version");
  if (first.source() != first.hello().node_id() || first.target() != first.hello().target_id() ||
      first.incarnation() != first.hello().incarnation()) {
    return absl::StrCat("the Hello of node ", first.hello().node_id(), " contradicts its envelope");
  }
  return std::nullopt;
}

// Checks that the right two nodes are talking.
std::optional<std::string> CheckEnds(const LocalIdentity& local, NodeId expected, const Hello& hello) {
  const NodeId source{hello.node_id()};
  const uint32_t self = ToInt(local.self);
  if (NodeId{hello.target_id()} != local.self) {
    return absl::StrCat("node ", hello.node_id(), " expects node ", hello.target_id(), ", but this is node ", self,
                        ": check the addresses of the peers");
  }
  if (source == local.self) {
    return absl::StrCat("another node has id ", self, " too: each node needs its own id");
  }
  if (!std::binary_search(local.members.begin(), local.members.end(), source)) {
    return absl::StrCat("node ", hello.node_id(), " is not among the members ", Join(ToInts(local.members)),
                        " that node ", self, " is configured with");
  }
  if (expected != kNoNode && source != expected) {
    return absl::StrCat("node ", hello.node_id(), " answers at the address of node ", ToInt(expected),
                        ": check the addresses of the peers");
  }
  if (expected == kNoNode && source > local.self) {
    return absl::StrCat("node ", hello.node_id(), " opened a stream to node ", self, ", which only lower ids do");
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string> CheckCluster(const LocalIdentity& local, const LocalCluster& cluster, const Hello& hello) {
  if (!cluster.id.empty() && !hello.cluster_id().empty() && cluster.id != hello.cluster_id()) {
    return absl::StrCat("node ", hello.node_id(), " belongs to cluster ", Escaped(hello.cluster_id()), ", node ",
                        ToInt(local.self), " to cluster ", Escaped(cluster.id),
                        ": one of them has the data directory or the peers of another cluster");
  }
  return std::nullopt;
}

Envelope MakeHello(const LocalIdentity& local, const LocalCluster& cluster, NodeId target) {
  Envelope envelope;
  envelope.set_source(ToInt(local.self));
  envelope.set_target(ToInt(target));
  envelope.set_incarnation(ToInt(local.incarnation));
  Hello& hello = *envelope.mutable_hello();
  hello.set_format_version(kPeerFormatVersion);
  hello.set_cluster_id(cluster.id);
  hello.set_node_id(ToInt(local.self));
  hello.set_target_id(ToInt(target));
  hello.set_incarnation(ToInt(local.incarnation));
  for (uint32_t id : MemberInts(local, cluster)) hello.add_members(id);
  for (NodeId id : local.members) hello.add_listed(ToInt(id));
  hello.set_advertised_address(local.advertised_address);
  hello.set_page_url(local.page_url);
  hello.set_apply_version(queue::kApplyVersion);
  hello.set_process(local.process);
  hello.set_paces(true);
  return envelope;
}

std::optional<std::string> CheckHello(const LocalIdentity& local, const LocalCluster& cluster, NodeId expected,
                                      const Envelope& first) {
  std::optional<std::string> why = CheckFormat(local, first);
  if (!why) why = CheckEnds(local, expected, first.hello());
  if (!why) why = CheckCluster(local, cluster, first.hello());
  if (why && why->size() > kRefusalBytesMax) why->resize(kRefusalBytesMax);
  return why;
}

std::optional<std::string> CheckRelease(const Hello& hello) {
  if (hello.apply_version() >= queue::kApplyVersionOldest) return std::nullopt;
  const std::string last(queue::kLastRelease);
  return absl::StrCat("node ", hello.node_id(), " is older than ", last, ", and can't work with version ", Version(),
                      ": first bring all nodes to ", last, ", or stop all nodes, upgrade them, and start them again");
}

}  // namespace fila::transport
