// Rules 14 and 21: does what divergence/guard.h has decided. Decides nothing itself.
#include "server/replica/core/core.h"

namespace fila::replica {

void Replica::Impl::CarryOut(const GuardActions& actions) {
  if (actions.give_up_vote) {
    StepDown("old_copy");
    promise_owed_.reset();
    admitted_by_ = 0;
    WriteToJournal(WriteMetadata{metadata_});
    guard_.OnRenewalWritten(disk_.last_position());
  }
  if (actions.learn_voters) LearnVoters(*actions.learn_voters);
  if (actions.announce_rival) {
    heartbeat_at_ = now_.monotonic;
    remembered_at_ = absl::InfinitePast();
  }
  if (actions.add_entry && Leading()) leadership()->owes_entry = true;
  if (actions.forget_reports_of != kNoNode) {
    Peer& peer = peers_.at(actions.forget_reports_of);
    peer.heartbeat.reset();
    peer.known_commit = 0;
  }
  if (leader() && leader()->epoch.node == actions.stop_following) LoseLeader("leader_stepped_down");
  if (actions.write_metadata) WriteToJournal(WriteMetadata{metadata_});
  if (actions.resign) Resign("set_aside");
}

void Replica::Impl::ReviewOwnDisk() {
  if (guard_.FinishRenewal()) {
    links_.set_own_disk(metadata_.incarnation);
    out_.incarnation = metadata_.incarnation;
  }
  for (const NodeId rival : guard_.ReviewRivals()) CarryOut(guard_.JudgeAgain(rival));
}

}  // namespace fila::replica
