#include "server/replica/calls/call.h"

#include <algorithm>
#include <type_traits>

namespace fila::replica {
namespace {

// The kinds of calls as bits, in the order of Call::request.
constexpr unsigned kWrites = 1, kDequeues = 2, kReads = 4, kTransfers = 8;
constexpr unsigned kAllKinds = kWrites | kDequeues | kReads | kTransfers;
static_assert(std::is_same_v<decltype(Call::request), std::variant<WriteCall, DequeueCall, ReadCall, TransferCall>>);

struct Transition {
  CallState from;
  CallState to;
  unsigned kinds;
};

// All legal transitions. A call begins in kWaiting, and returns there whenever it must find the leader again.
constexpr Transition kTransitions[] = {
    // On the leader.
    {CallState::kWaiting, CallState::kAdmitted, kWrites | kDequeues},
    {CallState::kAdmitted, CallState::kProposed, kWrites | kDequeues},
    {CallState::kWaiting, CallState::kParked, kDequeues},
    {CallState::kParked, CallState::kAdmitted, kDequeues},              // a task may be ready
    {CallState::kProposed, CallState::kParked, kDequeues},              // it was not
    {CallState::kProposed, CallState::kAdmitted, kWrites | kDequeues},  // put off, or worth another try
    {CallState::kWaiting, CallState::kProposed, kWrites},               // a change of members has an entry of its own
    {CallState::kWaiting, CallState::kConfirming, kReads | kTransfers},

    // On a follower.
    {CallState::kWaiting, CallState::kForwarded, kAllKinds},
    {CallState::kWaiting, CallState::kForSection, kWrites},
    {CallState::kForSection, CallState::kForwarded, kWrites},
    {CallState::kForwarded, CallState::kForwarded, kWrites | kDequeues},  // sent again at once
    {CallState::kForwarded, CallState::kConfirming, kReads},              // the leader has named the index
    {CallState::kConfirming, CallState::kConfirming, kReads},             // so has an earlier leader, or a copy

    // The leader has changed, an answer is overdue, or the call's entry was dropped.
    {CallState::kWaiting, CallState::kWaiting, kAllKinds},
    {CallState::kForSection, CallState::kWaiting, kWrites},
    {CallState::kForwarded, CallState::kWaiting, kAllKinds},
    {CallState::kParked, CallState::kWaiting, kDequeues},
    {CallState::kAdmitted, CallState::kWaiting, kWrites | kDequeues},
    {CallState::kProposed, CallState::kWaiting, kWrites | kDequeues},
    {CallState::kConfirming, CallState::kWaiting, kReads | kTransfers},
};

}  // namespace

bool MayMove(const Call& call, CallState next) {
  const unsigned kind = 1U << call.request.index();
  return std::ranges::any_of(kTransitions, [&](const Transition& row) {
    return row.from == call.state && row.to == next && (row.kinds & kind) != 0;
  });
}

CallOutcome Ended(CallEnd end) {
  CallOutcome outcome;
  outcome.end = end;
  return outcome;
}

CallOutcome NothingReady() {
  CallOutcome outcome;
  outcome.result.mutable_lease();
  return outcome;
}

}  // namespace fila::replica
