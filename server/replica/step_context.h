// What the parts of a Replica share during a step. Pure.
#ifndef FILA_SERVER_REPLICA_STEP_CONTEXT_H_
#define FILA_SERVER_REPLICA_STEP_CONTEXT_H_

#include <string>
#include <utility>

#include "server/algorithms/lamport_clock.h"
#include "server/common/tasks/call.h"
#include "server/replica/effects.h"
#include "server/replica/event.h"
#include "server/replica/options.h"

namespace fila::replica {

struct StepContext {
  const Options options;
  Now now = {};
  Effects effects = {};
  LamportClock lamport = {};

  bool Planted(PlantedBug bug) const { return IsPlanted(bug, options.planted_bug); }
  void Trace(std::string text) { effects.trace.push_back({std::move(text), lamport.time()}); }
  void Reply(Ticket ticket, CallOutcome outcome) {
    outcome.lamport = lamport.Tick();
    if (outcome.result.being_restored()) outcome.end = CallEnd::kRestoring;
    effects.reply.push_back({.ticket = ticket, .outcome = std::move(outcome)});
  }
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_STEP_CONTEXT_H_
