// Reads entries from the journal that are no longer in memory, to apply them or to send them to a peer.
#include <utility>

#include "common/base/invariant.h"
#include "server/replica/core/core.h"

namespace fila::replica {

uint64_t Replica::Impl::RequestRead(PendingRead pending, LogIndex to, uint64_t bytes_max) {
  const uint64_t request = reads_.Add(std::move(pending), to, bytes_max);
  IssueReads();
  return request;
}

void Replica::Impl::IssueReads() {
  for (ReadLog& read : reads_.TakeReady(disk_.synced_position(), now_.monotonic)) out_.read.push_back(read);
}

// Whether a damaged entry may be readable nowhere: the peer asks for it a second time, so no other node has repaired it
// in between. If it is applied here, the peer can copy the task state instead.
bool Replica::Impl::IsLost(const PendingRead& read, const LogRead& event) {
  return event.entries.empty() && read.from <= applied_.index && replicator_.NoteUnreadable(read.peer, read.from);
}

void Replica::Impl::On(LogRead& event) {
  const PendingRead read = reads_.Take(event.request, now_.monotonic);
  const bool gone = read.from < event.first_index;
  if (event.entries.empty() && !gone) NoteDamage(read.from);
  switch (read.purpose) {
    case PendingRead::Purpose::kApply:
      if (copier_.installing()) return;  // the new task state may have these entries already
      for (Entry& entry : event.entries) {
        const bool next = entry.header.index == to_apply_.last_given() + 1 && log_.Has(entry.header.index) &&
                          log_.At(entry.header.index).header == entry.header;
        if (next) HandToApply(std::move(entry));
      }
      return;
    case PendingRead::Purpose::kFetch:
      if (read.peer == options_.id) return AcceptFetched(read.peer, read.epoch, event.entries);
      if (metadata_.promised > read.epoch) return;
      if (!gone && Leading() && leader()->epoch == read.epoch && IsLost(read, event)) event.first_index = read.from + 1;
      SendFetched(read.peer, read.epoch, event.entries, event.first_index);
      return;
    case PendingRead::Purpose::kSync: {
      if (!replicator_.FinishRead(read.peer, event.request)) return;
      if (!Leading() || leader()->epoch != read.epoch) return;
      if (gone) return OfferState(read.peer, event.first_index);
      if (IsLost(read, event)) return OfferState(read.peer, read.from + 1);
      const bool fits = !event.entries.empty() && event.entries.front().header.previous_hash == read.base_hash;
      if (fits) replicator_.SendSync(read.peer, read.stage_base, read.base_hash, event.entries);
      if (!fits && !event.entries.empty()) guard_.OnHashDiffers(read.peer);
      return;
    }
  }
}

}  // namespace fila::replica
