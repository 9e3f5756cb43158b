// A committed configuration as the metadata stores it, and as heartbeats and promises carry it (rule 20).
#ifndef FILA_SERVER_COMMON_CONSENSUS_VOTERS_PROTO_H_
#define FILA_SERVER_COMMON_CONSENSUS_VOTERS_PROTO_H_

#include "fila/storage/v1/metadata.pb.h"
#include "server/common/consensus/configuration.h"

namespace fila {

inline void WriteVoters(const Configuration& voters, storage::v1::Voters* message) {
  message->set_index(voters.index);
  message->set_epoch_round(voters.epoch.round);
  message->set_epoch_node(ToInt(voters.epoch.node));
  for (const Member& member : voters.members) {
    storage::v1::StoredMember& stored = *message->add_members();
    stored.set_node_id(ToInt(member.id));
    stored.set_incarnation(ToInt(member.incarnation));
  }
}

inline Configuration ReadVoters(const storage::v1::Voters& message) {
  Configuration voters{.index = message.index(),
                       .epoch = {.round = message.epoch_round(), .node = NodeId{message.epoch_node()}},
                       .members = {}};
  for (const storage::v1::StoredMember& member : message.members()) {
    voters.members.push_back({.id = NodeId{member.node_id()}, .incarnation = Incarnation{member.incarnation()}});
  }
  return voters;
}

}  // namespace fila

#endif  // FILA_SERVER_COMMON_CONSENSUS_VOTERS_PROTO_H_
