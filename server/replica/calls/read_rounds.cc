#include "server/replica/calls/read_rounds.h"

#include <utility>

namespace fila::replica {

void ReadRounds::Admit(Call& call) {
  context_.calls.Move(call, CallState::kConfirming);
  call.read()->index.reset();
  with_index_.erase(call.number);
  for_next_round_.push_back(call.number);
  BeginRound();
}

void ReadRounds::OnReadIndex(Call& call, LogIndex index) {
  context_.calls.Move(call, CallState::kConfirming);
  call.read()->index = index;
  with_index_.insert(call.number);
}

void ReadRounds::Run() {
  BeginRound();
  if (round_ && context_.protocol.StillLeads()) {
    EndRound();
    BeginRound();
  }
  AnswerApplied();
}

void ReadRounds::Reset() {
  for_next_round_.clear();
  round_.reset();
}

void ReadRounds::BeginRound() {
  if (round_ || (for_next_round_.empty() && context_.now() < wanted_at_)) return;
  const Standing standing = context_.standing();
  if (!standing.serves()) return;
  round_ = Round{.read_index = standing.commit, .calls = std::exchange(for_next_round_, {})};
  wanted_at_ = absl::InfiniteFuture();
  context_.protocol.AskWhetherLeading();
}

void ReadRounds::EndRound() {
  for (const CallNumber number : round_->calls) {
    Call* call = context_.calls.Find(number);
    if (call == nullptr) continue;
    call->read()->index = round_->read_index;
    with_index_.insert(number);
  }
  round_.reset();
  ++confirmed_;
}

// A read from this node's client is answered once its index is applied here. For a forwarded read, the forwarder waits
// for that, so it gets the index at once.
void ReadRounds::AnswerApplied() {
  if (with_index_.empty()) return;
  const LogIndex applied = context_.standing().applied;
  for (auto number = with_index_.begin(); number != with_index_.end();) {
    if (Call* call = context_.calls.Find(*number); call != nullptr) {
      const LogIndex index = *call->read()->index;
      if (call->is_local() && index > applied) {
        ++number;
        continue;
      }
      responder_.Answer(*call, {.read_index = index});
    }
    number = with_index_.erase(number);
  }
}

}  // namespace fila::replica
