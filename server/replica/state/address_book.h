// Rule 22: combines the addresses that operators have introduced with a node's `peers` setting. Pure.
#ifndef FILA_SERVER_REPLICA_STATE_ADDRESS_BOOK_H_
#define FILA_SERVER_REPLICA_STATE_ADDRESS_BOOK_H_

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "common/cluster/peer_list.h"
#include "server/common/consensus/record.h"

namespace fila::replica {

// The metadata has little room. It keeps this many addresses, and as many notes that an address was forgotten.
inline constexpr size_t kAddressesMax = kMembersMax;

using Addresses = std::map<NodeId, std::string>;

// Whether `setting` was edited to name another address after this one was learned.
bool IsOverruled(const KnownAddress& known, const Addresses& setting);

// The nodes that `self` talks to.
Addresses PeersOf(NodeId self, const Addresses& setting, const std::vector<KnownAddress>& book);

// Null if the book has never had the node.
const KnownAddress* FindAddress(const std::vector<KnownAddress>& book, NodeId id);

// Takes `known` into the book, unless that has a newer version. Returns whether the book has changed.
bool LearnAddress(KnownAddress known, const Addresses& setting, std::vector<KnownAddress>* book);

// Where `setting` has caught up with the book, any later edit overrules the book, even one that goes back.
void NoteAgreement(const Addresses& setting, std::vector<KnownAddress>* book);

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_STATE_ADDRESS_BOOK_H_
