// Rule 24: on a slow link, one message can take longer than every timeout.
#include "server/replica/core/core.h"

namespace fila::replica {

// Entries that are still arriving are not lost. Asking for them again would only put copies on the link.
void Replica::Impl::On(PeerTraffic& event) {
  if (!started_ || !monitor().Knows(event.peer)) return;
  links_.monitor().OnTraffic(event, now_.monotonic);
  if (!event.entries) return;
  progress_at_ = now_.monotonic;
  if (now_.monotonic < sync_asked_at_ + options_.prepare_timeout) sync_asked_at_ = now_.monotonic;
  if (!candidacy() || !candidacy()->best) return;
  candidacy()->fetch_again_at = now_.monotonic + options_.election_timeout;
  candidacy()->give_up_at = now_.monotonic + 10 * options_.election_timeout;
}

}  // namespace fila::replica
