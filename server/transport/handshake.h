// Decides who can use a peer stream: makes this node's Hello and checks the other node's. Pure.
#ifndef FILA_SERVER_TRANSPORT_HANDSHAKE_H_
#define FILA_SERVER_TRANSPORT_HANDSHAKE_H_

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "common/cluster/ids.h"
#include "fila/peer/v1/peer.pb.h"

namespace fila::transport {

// The peer protocol's format that this program uses. Released nodes refuse a higher one, so raising it rules out a
// rolling upgrade.
inline constexpr uint32_t kPeerFormatVersion = 1;
// Limits a refusal, because it travels in a trailer and goes into logs.
inline constexpr size_t kRefusalBytesMax = 400;

// The lower id of a pair opens the stream.
enum class StreamSide : uint8_t { kDialer, kAcceptor };

// This node's part of a Hello.
struct LocalIdentity {
  NodeId self = kNoNode;
  Incarnation incarnation{0};
  std::string advertised_address;
  std::string page_url;
  std::vector<NodeId> members;  // all configured nodes including this one, sorted
  uint64_t process = 0;         // as in Hello
};

// This node's cluster at the moment. Empty while the node is blank.
struct LocalCluster {
  std::string id;
  std::vector<NodeId> voters = {};  // sorted
};

// The first message to `target`.
peer::v1::Envelope MakeHello(const LocalIdentity& local, const LocalCluster& cluster, NodeId target);

// Checks `first`, the first message of a stream. Returns nothing if it is an acceptable Hello, otherwise a sentence
// that says what is wrong and how to fix it. `expected` is the node that a dialer wants to reach, kNoNode for an
// acceptor. Both sides check the cluster in the same way, so it does not matter which one checks first.
std::optional<std::string> CheckHello(const LocalIdentity& local, const LocalCluster& cluster, NodeId expected,
                                      const peer::v1::Envelope& first);

// Checks only that both nodes belong to the same cluster, or that one of them is blank.
std::optional<std::string> CheckCluster(const LocalIdentity& local, const LocalCluster& cluster,
                                        const peer::v1::Hello& hello);

// Returns nothing unless the sender is older than the last release, and otherwise says how to upgrade.
std::optional<std::string> CheckRelease(const peer::v1::Hello& hello);

}  // namespace fila::transport

#endif  // FILA_SERVER_TRANSPORT_HANDSHAKE_H_
