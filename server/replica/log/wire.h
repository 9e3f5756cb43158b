// Converts between messages of the peer protocol and the replica's own types. Pure.
#ifndef FILA_SERVER_REPLICA_LOG_WIRE_H_
#define FILA_SERVER_REPLICA_LOG_WIRE_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/cluster/ids.h"
#include "fila/peer/v1/peer.pb.h"
#include "server/common/consensus/configuration.h"
#include "server/common/consensus/log_entry.h"
#include "server/common/consensus/record.h"
#include "server/replica/log/log.h"

namespace fila::replica {

void ToWire(Epoch epoch, peer::v1::Epoch* wire);
Epoch FromWire(const peer::v1::Epoch& wire);

void ToWire(const EntryHeader& header, std::string_view body, peer::v1::LogEntry* wire);
// Empty if the body does not match its CRC, or the kind is unknown.
std::optional<Entry> FromWire(peer::v1::LogEntry&& wire);

void ToWire(const Metadata& metadata, peer::v1::Form* wire);

void ToWire(const Configuration& configuration, peer::v1::LogConfiguration* wire);
Configuration FromWire(const peer::v1::LogConfiguration& wire);

// The hash of log index 0; 0 while blank.
uint64_t FormationHashOf(const Metadata& metadata);
// The configuration of log index 0; no members while blank.
Configuration FormationOf(const Metadata& metadata);

// The voters, as the sender knows them. `metadata` is the receiver's.
Configuration VotersIn(const peer::v1::Heartbeat& heartbeat, const Metadata& metadata);
// False if the sender is known to lack `node` in its `peers`.
bool MayList(const peer::v1::Heartbeat& heartbeat, NodeId node);

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_LOG_WIRE_H_
