// Linearizable reads (Ongaro 2014, section 6.4). The leader notes its commit index and asks the others whether it still
// leads. Once a quorum has confirmed that, the node with the read's client waits until it has applied that index
// itself, and answers. Reads that wait together share a round. Dequeues use the same rounds before they answer that
// nothing is ready.
#include <utility>

#include "server/replica/calls/client_calls.h"

namespace fila::replica {

void ClientCalls::StartReadRound() {
  if (read_round_ || (reads_waiting_.empty() && now_.monotonic < read_round_at_)) return;
  const Standing standing = protocol_.standing();
  if (!standing.serves()) return;
  read_round_ = ReadRound{.read_index = standing.commit, .calls = std::exchange(reads_waiting_, {})};
  read_round_at_ = absl::InfiniteFuture();
  protocol_.AskWhetherLeading();
}

void ClientCalls::CheckReadRound() {
  StartReadRound();
  if (!read_round_ || !protocol_.StillLeads()) return;
  for (const CallNumber number : read_round_->calls) {
    Call* call = calls_.Find(number);
    if (call == nullptr) continue;
    call->read()->index = read_round_->read_index;
    confirming_.insert(number);
  }
  read_round_.reset();
  ++read_rounds_;
  StartReadRound();
}

// A read from this node's client is answered once its index is applied here. For a forwarded read, the forwarder waits
// for that, so it gets the index at once.
void ClientCalls::FinishReads() {
  if (confirming_.empty()) return;
  const LogIndex applied = protocol_.standing().applied;
  for (auto number = confirming_.begin(); number != confirming_.end();) {
    Call* call = calls_.Find(*number);
    const bool ready = call != nullptr && (call->origin != kNoNode || *call->read()->index <= applied);
    if (call != nullptr && !ready) {
      ++number;
      continue;
    }
    if (call != nullptr) {
      CallOutcome outcome;
      outcome.read_index = *call->read()->index;
      Answer(*call, std::move(outcome));
    }
    number = confirming_.erase(number);
  }
}

}  // namespace fila::replica
