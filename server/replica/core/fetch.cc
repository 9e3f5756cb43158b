// FETCH: gets single entries from any peer, to complete a nominee's chosen log (rule 6) or to repair damaged entries.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/replica/core/core.h"
#include "server/replica/log/wire.h"

namespace fila::replica {

LogIndex Replica::Impl::FirstMissing() const {
  for (auto damaged = faulty_.upper_bound(commit_); damaged != faulty_.end(); ++damaged) {
    if (damaged->first > staging_->base) break;
    if (log_.At(damaged->first).faulty) return damaged->first;  // otherwise its repair is being synced
  }
  return staging_->last_index() < candidacy()->last_index ? staging_->last_index() + 1 : 0;
}

// If nobody can read an entry and it was never committed, cuts off that entry and everything after it.
bool Replica::Impl::CutIfNeverCommitted(LogIndex index) {
  if (!step_.Planted(PlantedBug::kCutBelowConfig)) {
    // Rule 20: the entry is committed, or other voters than those that were asked may have it.
    const LogIndex config = voters_.committed().index;
    if (index <= config || config != candidacy()->voters_index) return false;
  }
  if (!candidacy()->promises.NeverCommitted(index, *candidacy()->best)) return false;
  Trace(absl::StrCat("damaged_entry_cut index=", index));
  candidacy()->last_index = index - 1;
  if (staging_->base >= index) {
    staging_->base = index - 1;
    staging_->base_hash = log_.HashAt(index - 1).value_or(0);
    staging_->entries.clear();
  }
  return true;
}

void Replica::Impl::FetchMissing() {
  const LogIndex index = FirstMissing();
  const std::vector<NodeId> sources = candidacy()->promises.SourcesOf(index, *candidacy()->best);
  if (sources.empty()) {
    // Otherwise wait for more promises. If none helps in time, this candidacy ends, and the next one starts with a
    // higher epoch.
    if (CutIfNeverCommitted(index) && FirstMissing() == 0) Establish();
    return;
  }
  if (now_.monotonic < candidacy()->fetch_again_at) return;
  candidacy()->fetch_again_at = now_.monotonic + options_.election_timeout;
  const NodeId source = sources[candidacy()->fetch_tries++ % sources.size()];
  const bool repair = index <= staging_->base;
  const LogIndex to = repair ? index
                             : std::min(candidacy()->last_index,
                                        candidacy()->promises.SharedThrough(source, index, *candidacy()->best));
  const Epoch epoch = candidacy()->promises.epoch();
  if (source == options_.id) return ReadForFetch(source, epoch, index, to);
  peer::v1::Envelope envelope;
  peer::v1::Fetch& fetch = *envelope.mutable_fetch();
  ToWire(epoch, fetch.mutable_epoch());
  fetch.set_from(index);
  fetch.set_to(to);
  Send(source, std::move(envelope));
}

// The asker may repeat its request while the disk is slow. Then the read in progress answers both.
void Replica::Impl::ReadForFetch(NodeId asker, Epoch epoch, LogIndex from, LogIndex to) {
  const PendingRead wanted{.purpose = PendingRead::Purpose::kFetch, .peer = asker, .epoch = epoch, .from = from};
  if (!reads_.IsPending(wanted)) RequestRead(wanted, to, options_.limits.read_bytes);
}

void Replica::Impl::OnFetch(NodeId from, const peer::v1::Fetch& fetch) {
  const Epoch epoch = FromWire(fetch.epoch());
  // A nominee only asks nodes that have promised its epoch. A leader that wants to repair an entry also asks nodes that
  // do not follow it yet.
  if (epoch < metadata_.promised || fetch.from() == 0 || fetch.from() > fetch.to()) return;
  const LogIndex to = std::min<LogIndex>(fetch.to(), log_.last_index());
  if (fetch.from() > to) return;
  if (!log_.HasBody(fetch.from())) return ReadForFetch(from, epoch, fetch.from(), to);
  std::vector<Entry> entries = log_.EntriesInMemory(fetch.from(), options_.limits.read_bytes);
  while (!entries.empty() && entries.back().header.index > to) entries.pop_back();
  SendFetched(from, epoch, entries, 0);
}

void Replica::Impl::SendFetched(NodeId to, Epoch epoch, const std::vector<Entry>& entries, LogIndex first_index) {
  peer::v1::Envelope envelope;
  envelope.mutable_fetch_reply()->set_first_index(first_index);
  ToWire(epoch, envelope.mutable_fetch_reply()->mutable_epoch());
  for (const Entry& entry : entries) {
    ToWire(entry.header, *entry.body, envelope.mutable_fetch_reply()->add_entries());
  }
  Send(to, std::move(envelope));
}

void Replica::Impl::OnFetchReply(NodeId from, peer::v1::FetchReply& reply) {
  std::vector<Entry> entries;
  for (auto& wire : *reply.mutable_entries()) {
    if (std::optional<Entry> entry = FromWire(std::move(wire)); entry) entries.push_back(*std::move(entry));
  }
  AcceptFetched(from, FromWire(reply.epoch()), entries);
  if (entries.empty() && reply.first_index() > 0) OnEntriesGone(from, reply.first_index());
}

// Stages an entry if it continues the log that this nominee chose, no matter which source sent it. Any other entry can
// only serve as a repair.
void Replica::Impl::AcceptFetched(NodeId from, Epoch epoch, const std::vector<Entry>& entries) {
  // Another disk of the same node may have another log than the one that it promised.
  const auto promised = [this](NodeId id) {
    const auto promiser = candidacy()->promisers.find(id);
    return id == options_.id ||
           (promiser != candidacy()->promisers.end() && promiser->second.incarnation == links_.disk(id));
  };
  const bool fetching = candidacy() && candidacy()->best && epoch == candidacy()->promises.epoch() && promised(from);
  bool progress = false;
  for (const Entry& entry : entries) {
    const LogIndex index = entry.header.index;
    const bool next = fetching && index == staging_->last_index() + 1 && index <= candidacy()->last_index &&
                      entry.header.previous_hash == staging_->last_hash() &&
                      candidacy()->promises.CanGive(from, index, *candidacy()->best) &&
                      candidacy()->promises.MayBe(index, entry.header.Hash(), *candidacy()->best);
    if (next) StageEntryOf(entry);
    progress = next || RepairFrom(entry) || progress;
  }
  if (!fetching || !progress) return;  // otherwise, ask the next source in a while
  candidacy()->fetch_again_at = now_.monotonic;
  candidacy()->give_up_at = now_.monotonic + 10 * options_.election_timeout;
}

// Returns true if the entry's body is damaged on this node's disk, and this is the repair.
bool Replica::Impl::RepairFrom(const Entry& entry) {
  const auto damaged = faulty_.find(entry.header.index);
  if (damaged == faulty_.end() || damaged->second != entry.header) return false;
  for (const auto& [position, index] : repairs_) {
    if (index == entry.header.index) return true;  // already being synced
  }
  log_.Repair(entry);
  WriteToJournal(RepairEntry{entry});
  repairs_.emplace_back(disk_.last_position(), entry.header.index);
  Trace(absl::StrCat("entry_repaired index=", entry.header.index, " epoch=", ToString(entry.header.epoch)));
  return true;
}

// A follower asks its leader for the bodies of damaged entries; a leader asks every node.
void Replica::Impl::AskForRepairs() {
  if (faulty_.empty() || now_.monotonic < repair_at_ || candidacy()) return;
  if (!leader() || accepted_ != leader()->epoch) return;
  repair_at_ = now_.monotonic + options_.heartbeat_interval;
  for (const auto& [id, peer] : peers_) {
    if (!Reachable(id) || (!Leading() && id != leader()->epoch.node)) continue;
    for (const auto& [index, header] : faulty_) {
      peer::v1::Envelope envelope;
      ToWire(leader()->epoch, envelope.mutable_fetch()->mutable_epoch());
      envelope.mutable_fetch()->set_from(index);
      envelope.mutable_fetch()->set_to(index);
      Send(id, std::move(envelope));
      if (index >= faulty_.begin()->first + 64) break;  // ask for the rest once these are repaired
    }
  }
}

// An entry that was readable at start can't be read now. Until a peer has sent its body again, this node does not claim
// to have it.
void Replica::Impl::NoteDamage(LogIndex index) {
  if (!log_.Has(index) || log_.HasBody(index) || faulty_.count(index) != 0) return;
  log_.MarkFaulty(index);
  faulty_[index] = log_.At(index).header;
  Trace(absl::StrCat("journal_entry_faulty index=", index, " epoch=", ToString(log_.At(index).header.epoch)));
}

}  // namespace fila::replica
