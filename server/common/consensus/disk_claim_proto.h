// Converts a DiskClaim to and from its message, which is both in heartbeats and in the metadata.
#ifndef FILA_SERVER_COMMON_CONSENSUS_DISK_CLAIM_PROTO_H_
#define FILA_SERVER_COMMON_CONSENSUS_DISK_CLAIM_PROTO_H_

#include "fila/storage/v1/metadata.pb.h"
#include "server/common/consensus/record.h"

namespace fila {

inline void WriteClaim(const DiskClaim& claim, storage::v1::DiskClaim* message) {
  message->set_node_id(ToInt(claim.member.id));
  message->set_incarnation(ToInt(claim.member.incarnation));
  message->set_life(claim.life);
  message->set_cuts(claim.cuts);
  message->set_promised_round(claim.promised.round);
  message->set_promised_node(ToInt(claim.promised.node));
  message->set_accepted_round(claim.accepted.round);
  message->set_accepted_node(ToInt(claim.accepted.node));
  message->set_last_index(claim.last_index);
}

inline DiskClaim ReadClaim(const storage::v1::DiskClaim& message) {
  return {.member = {.id = NodeId{message.node_id()}, .incarnation = Incarnation{message.incarnation()}},
          .life = message.life(),
          .cuts = message.cuts(),
          .promised = {.round = message.promised_round(), .node = NodeId{message.promised_node()}},
          .accepted = {.round = message.accepted_round(), .node = NodeId{message.accepted_node()}},
          .last_index = message.last_index()};
}

}  // namespace fila

#endif  // FILA_SERVER_COMMON_CONSENSUS_DISK_CLAIM_PROTO_H_
