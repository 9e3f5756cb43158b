// Rule 22: an operator introduces a node to the leader, and heartbeats take its address to the others.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/cluster/peer_list.h"
#include "server/replica/core/core.h"

namespace fila::replica {

storage::v1::ConfigurationStatus Replica::Impl::Introduce(const storage::v1::ChangeMember& change) {
  const NodeId id{change.node_id()};
  const Incarnation disk{change.incarnation()};
  // A new address must not take the place of a voter that works.
  const bool votes = peers_.contains(id) && links_.monitor().LinkUp(id, now_.monotonic) && Counts(id);
  if (id == options_.id ? disk != metadata_.incarnation : votes && disk != links_.disk(id)) {
    return storage::v1::CONFIGURATION_STATUS_IN_USE;
  }
  if (!Lists(id) && listed_.size() + 1 >= kMembersMax) return storage::v1::CONFIGURATION_STATUS_TOO_MANY;
  const KnownAddress* known = FindAddress(metadata_.addresses, id);
  if (known != nullptr && known->address == change.address() && !IsOverruled(*known, setting_)) {
    return storage::v1::CONFIGURATION_STATUS_ALREADY_KNOWN;
  }
  SetAddress(id, change.address());
  return storage::v1::CONFIGURATION_STATUS_INTRODUCED;
}

void Replica::Impl::ForgetAddress(NodeId id) {
  const KnownAddress* known = FindAddress(metadata_.addresses, id);
  if (known != nullptr && !known->address.empty()) SetAddress(id, "");
}

// Cluster time orders the versions even if this leader has missed the previous one.
void Replica::Impl::SetAddress(NodeId id, const std::string& address) {
  const KnownAddress* known = FindAddress(metadata_.addresses, id);
  const auto time = static_cast<uint64_t>(std::max<int64_t>(time_.NowUs(), 1));
  NoteAddress({.id = id, .address = address, .version = std::max(time, known == nullptr ? 0 : known->version + 1)});
}

void Replica::Impl::NoteAddress(const KnownAddress& known) {
  if (!LearnAddress(known, setting_, &metadata_.addresses)) return;
  WriteToJournal(WriteMetadata{metadata_});
  Trace(known.address.empty() ? absl::StrCat("address_forgotten node=", ToInt(known.id))
                              : absl::StrCat("node_introduced node=", ToInt(known.id), " address=", known.address));
  heartbeat_at_ = now_.monotonic;
  ListPeers();
}

// A node that is no longer listed stays in peers_, because its open stream goes on. That is how it learns of its
// removal, and its clients of the other nodes.
void Replica::Impl::ListPeers() {
  Addresses listed = PeersOf(options_.id, setting_, metadata_.addresses);
  if (listed == listed_) return;
  listed_ = std::move(listed);
  out_.peers = listed_;
  for (const auto& [id, address] : listed_) {
    if (!peers_.try_emplace(id).second) continue;
    links_.AddPeer(id);
    replicator_.AddPeer(id);
    calls_.section().AddPeer(id);
  }
}

// An address that this node's `peers` overrule is out of date, so no other node should learn it.
void Replica::Impl::AddAddresses(peer::v1::Heartbeat* heartbeat) const {
  for (const KnownAddress& known : metadata_.addresses) {
    if (IsOverruled(known, setting_)) continue;
    storage::v1::KnownAddress& message = *heartbeat->add_addresses();
    message.set_node_id(ToInt(known.id));
    message.set_address(known.address);
    message.set_version(known.version);
  }
}

void Replica::Impl::NoteAddresses(const peer::v1::Heartbeat& heartbeat) {
  if (heartbeat.set_aside()) return;
  for (const storage::v1::KnownAddress& message : heartbeat.addresses()) {
    NoteAddress({.id = NodeId{message.node_id()}, .address = message.address(), .version = message.version()});
  }
}

}  // namespace fila::replica
