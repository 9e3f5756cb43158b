#include "server/replica/calls/load_limit.h"

#include <cstdint>

namespace fila::replica {

// Rule "Pacing": many small enqueues for one queue fill a link as a large one does.
void LoadLimit::Classify(Call& call) const {
  if (!call.is_enqueue() || call.command.empty()) return;
  const uint64_t batch_bytes = context_.options().limits.batch_bytes;
  call.load.large = call.command.size() > batch_bytes / 4;
  call.load.crowded =
      !call.load.large && context_.calls.EnqueuedBytes(call.summary.queue) + call.command.size() > batch_bytes / 16;
}

bool LoadLimit::HasRoomFor(const Call& call) const {
  if (!context_.calls.HasRoomFor(call.command_class)) return false;
  // Another leader may have a call that is in doubt in its log. If it were refused, its client would not know what
  // became of it.
  if (!call.is_enqueue() || call.forward.in_doubt) return true;
  // Large enqueues leave room for small ones, which pass them.
  const EnqueueWork& open = context_.calls.enqueue_work();
  uint64_t work = open.all - (call.load.large ? 0 : open.large);
  if (!call.load.large && !call.load.crowded && context_.AnyLinkFull()) work -= open.crowded;
  return static_cast<double>(work) < limit_.limit();
}

void LoadLimit::OnEnded(const Call& call, CallEnd end) {
  if (!call.is_enqueue()) return;
  // Large ones are held on purpose, and the ports let only a few in.
  const bool late = !call.load.large && context_.now() - call.arrived_at > kEnqueueTimeMax;
  if (end == CallEnd::kOverloaded || end == CallEnd::kUnknown || late) {
    limit_.OnOverload(context_.now());
  } else if (end == CallEnd::kDone) {
    limit_.OnFinished(static_cast<double>(call.load.work), static_cast<double>(context_.calls.enqueue_work().all));
  }
}

}  // namespace fila::replica
