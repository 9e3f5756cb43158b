// Rule 0: synced before said. PROMISE and PREPARE_OK are sent from here, once what they claim is on disk.
#include <algorithm>
#include <utility>

#include "common/base/invariant.h"
#include "server/common/consensus/voters_proto.h"
#include "server/replica/core/core.h"
#include "server/replica/log/wire.h"

namespace fila::replica {

DiskState Replica::Impl::StateOnceSynced() const {
  return {.promised = metadata_.promised, .accepted = accepted_, .last_index = log_.last_index(), .formed = Formed()};
}

void Replica::Impl::WriteToJournal(Record record) {
  const uint64_t position = disk_.Append(StateOnceSynced(), now_.monotonic);
  appended_at_ = now_.monotonic;
  out_.append.push_back({.position = position, .record = std::move(record)});
}

void Replica::Impl::On(JournalSynced& event) {
  disk_.OnSynced(event.position, now_.monotonic);
  UseDecisionWhenSynced();
  IssueReads();
  while (!repairs_.empty() && repairs_.front().first <= event.position) {
    faulty_.erase(repairs_.front().second);
    repairs_.pop_front();
  }
  if (ask_when_synced_ && *ask_when_synced_ <= event.position) {
    ask_when_synced_.reset();
    AskForSync();
  }
}

LogIndex Replica::Impl::IntactThrough(LogIndex last_index) const {
  const auto damaged = faulty_.upper_bound(applied_at_start_);
  return damaged == faulty_.end() ? last_index : std::min(last_index, damaged->first - 1);
}

void Replica::Impl::RaisePromise(Epoch epoch) {
  FILA_INVARIANT(epoch > metadata_.promised, "a promise only rises");
  metadata_.promised = epoch;
  SawEpoch(epoch);
  if (staging_ && staging_->epoch < epoch) staging_.reset();
  WriteToJournal(WriteMetadata{metadata_});
}

void Replica::Impl::Remember() {
  if (!Formed() || (!time_.clock().known() && !witness_.has_news())) return;
  if (time_.clock().known()) metadata_.clock = time_.ReadClocks();
  Lineage committed = guard_.OwnLineage();
  committed.CutAfter(committed.commit);
  metadata_.lineage = EncodeLineage(committed);
  if (!committed.reigns.empty()) remembered_reign_ = committed.reigns.back().epoch;
  WriteToJournal(WriteMetadata{metadata_});
  remembered_at_ = now_.monotonic;
  remembered_position_ = disk_.last_position();
  witness_.OnWritten();
}

// Entries wait while the metadata is synced. So this is rare, unless the journal has nothing else to do.
void Replica::Impl::RememberWhenDue() {
  if (disk_.synced_position() < remembered_position_) return;
  const bool quiet = now_.monotonic >= appended_at_ + options_.heartbeat_interval;
  const absl::Duration interval = options_.remember_interval / (witness_.has_news() && quiet ? 10 : 1);
  // Once the task state is flushed, the next process can't find out where this reign began.
  const std::vector<Reign>& reigns = log_.lineage().reigns;
  const bool new_reign = !reigns.empty() && reigns.back().first <= commit_ && reigns.back().epoch != remembered_reign_;
  if (now_.monotonic >= remembered_at_ + interval || time_.ClockMoved() || new_reign) Remember();
}

void Replica::Impl::ReportSynced() {
  if (promise_owed_ && *promise_owed_ != metadata_.promised) promise_owed_.reset();
  if (promise_owed_ && disk_.state().promised == metadata_.promised) {
    SendPromise(promise_owed_->node, *promise_owed_);
    promise_owed_.reset();
  }

  const DiskState& state = disk_.state();
  // Once this node has promised a higher epoch, it claims nothing more in the accepted one.
  const bool fenced = !step_.Planted(PlantedBug::kNoEpochFencing) && state.accepted != metadata_.promised;
  if (fenced || state.accepted != accepted_) return;
  const LogIndex prepared = IntactThrough(state.last_index);
  if (Leading()) {
    if (state.accepted == leader()->epoch) leadership()->commit.OnPrepared(Self(), prepared);
    return;
  }
  if (state.accepted.node == options_.id || state.accepted.round == 0) return;
  if (reported_epoch_ == state.accepted && reported_prepared_ >= prepared && !report_again_) return;
  reported_epoch_ = state.accepted;
  reported_prepared_ = prepared;
  report_again_ = false;
  peer::v1::Envelope envelope;
  ToWire(state.accepted, envelope.mutable_prepare_ok()->mutable_epoch());
  envelope.mutable_prepare_ok()->set_last_index(prepared);
  envelope.mutable_prepare_ok()->set_last_hash(log_.HashAt(prepared).value_or(0));
  Send(state.accepted.node, std::move(envelope));
}

// Rule 5. Since the promise, this node has only appended what the promised epoch brought, so the log in memory is on
// disk.
void Replica::Impl::SendPromise(NodeId nominee, Epoch epoch) {
  if (accepted_ >= epoch) return;  // the nominee already leads, and this node has its log
  const LogIndex last_index = log_.last_index();
  const uint32_t above = static_cast<uint32_t>(last_index - commit_);
  const uint32_t pages =
      std::max(1U, (above + options_.limits.identities_per_page - 1) / options_.limits.identities_per_page);
  for (uint32_t page = 0; page < pages; ++page) {
    peer::v1::Envelope envelope;
    peer::v1::Promise& promise = *envelope.mutable_promise();
    ToWire(epoch, promise.mutable_epoch());
    ToWire(accepted_, promise.mutable_accepted());
    promise.set_last_index(last_index);
    promise.set_commit(commit_);
    promise.set_commit_hash(log_.HashAt(commit_).value_or(0));
    promise.set_page(page);
    promise.set_pages(pages);
    if (page == 0) {
      ToWire(PromisedConfiguration(), promise.mutable_configuration());
      promise.mutable_configuration()->set_committed(voters_.InLog() && voters_.pending() == nullptr);
      WriteVoters(voters_.committed(), promise.mutable_voters());
      time_.AddTime(&promise);
    }
    const LogIndex first = commit_ + 1 + LogIndex{page} * options_.limits.identities_per_page;
    for (LogIndex index = first; index <= std::min(last_index, first + options_.limits.identities_per_page - 1);
         ++index) {
      const Log::Slot& slot = log_.At(index);
      peer::v1::EntryIdentity& identity = *promise.add_identities();
      identity.set_index(index);
      ToWire(slot.header.epoch, identity.mutable_epoch());
      identity.set_crc(slot.header.crc);
      identity.set_hash(slot.hash);
      identity.set_faulty(slot.faulty);
    }
    Send(nominee, std::move(envelope));
  }
}

}  // namespace fila::replica
