#include "server/node/events/event_recorder.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "server/node/events/task_steps.h"

namespace fila::node {
namespace {

using peer::v1::Envelope;

// Null unless the message carries another.
const Envelope* InnerOf(const Envelope& envelope) {
  return envelope.has_route()             ? &envelope.route().inner()
         : envelope.has_mailbox_push()    ? &envelope.mailbox_push().inner()
         : envelope.has_mailbox_deliver() ? &envelope.mailbox_deliver().inner()
                                          : nullptr;
}

std::string EntriesText(LogIndex first, LogIndex last) {
  return first == last ? absl::StrCat(" entries=", first) : absl::StrCat(" entries=", first, "-", last);
}

// The entries or the call that a message is about. `answering` is for the answer to a call.
std::string SubjectOf(const Envelope& outer, const std::string& answering) {
  const Envelope& envelope = InnerOf(outer) != nullptr ? *InnerOf(outer) : outer;
  if (const auto& entries = envelope.prepare().entries(); !entries.empty()) {
    return EntriesText(entries.begin()->index(), entries.rbegin()->index());
  }
  if (envelope.has_prepare()) return absl::StrCat(" commit=", envelope.prepare().commit());
  if (envelope.has_prepare_ok()) return absl::StrCat(" through=", envelope.prepare_ok().last_index());
  if (envelope.has_forward()) return absl::StrCat(" call=", envelope.forward().call());
  if (envelope.has_forward_reply()) return absl::StrCat(" call=", envelope.forward_reply().call(), answering);
  return "";
}

// The message's name in the proto. For a message that carries another, also the inner one's name, source and target.
std::string KindOf(const Envelope& envelope) {
  const auto name = [](const Envelope& of) -> std::string {
    const auto* field = Envelope::descriptor()->FindFieldByNumber(of.body_case());
    return field == nullptr ? "none" : std::string(field->name());
  };
  const Envelope* inner = InnerOf(envelope);
  if (inner == nullptr) return absl::StrCat("type=", name(envelope));
  return absl::StrCat("type=", name(envelope), " inner=", name(*inner), " source=", inner->source(),
                      " target=", inner->target());
}

}  // namespace

void EventRecorder::Before(const replica::Event& event) {
  coming_.reset();
  answering_.clear();
  if (!everything_) return;
  if (const auto* applied = std::get_if<replica::Applied>(&event)) return NoteApplied(*applied);
  const auto* message = std::get_if<replica::PeerMessage>(&event);
  if (message == nullptr) return;
  coming_ = absl::StrCat("message_received from=", message->envelope.source(), " ", KindOf(message->envelope),
                         " sent_lamport=", message->envelope.lamport(), SubjectOf(message->envelope, ""));
}

void EventRecorder::NoteApplied(const replica::Applied& applied) {
  for (const queue::EntryResult& result : applied.results) {
    const auto body = applying_.find(result.index);
    if (body == applying_.end()) continue;
    for (std::string& text : TaskSteps(*body->second, result)) {
      happened_.push_back({.text = std::move(text), .scope = api::EventScope::kAll});
    }
  }
  if (!applied.results.empty()) answering_ = EntriesText(applied.results.front().index, applied.results.back().index);
  applying_.erase(applying_.begin(), applying_.upper_bound(applied.state.index));
}

void EventRecorder::After(const replica::Effects& effects) {
  const auto first = static_cast<ptrdiff_t>(happened_.size());
  if (coming_.has_value() && effects.received_lamport != 0) {
    happened_.push_back(
        {.text = *std::move(coming_), .lamport = effects.received_lamport, .scope = api::EventScope::kAll});
  }
  if (everything_) {
    for (const Envelope& envelope : effects.send) {
      happened_.push_back({.text = absl::StrCat("message_sent to=", envelope.target(), " ", KindOf(envelope),
                                                SubjectOf(envelope, answering_)),
                           .lamport = envelope.lamport(),
                           .scope = api::EventScope::kAll});
    }
    for (const replica::ApplyEntry& apply : effects.apply) {
      if (apply.results_wanted) applying_[apply.entry.header.index] = apply.entry.body;
    }
  }
  for (const replica::TraceEvent& event : effects.trace) {
    happened_.push_back({.text = event.text, .lamport = event.lamport});
  }
  // Within a step, only sending advances the clock. So an event traced with a message's time came after that message.
  std::stable_sort(happened_.begin() + first, happened_.end(),
                   [](const Happening& a, const Happening& b) { return a.lamport < b.lamport; });
}

void EventRecorder::NoteState(const replica::View& view, absl::FunctionRef<std::vector<Epoch>()> last_epochs) {
  if (!everything_) return;
  const uint64_t watches = hub_->watches_of_everything();
  const bool newcomer = std::exchange(watches_, watches) != watches;
  const std::array<uint64_t, 3> log = {view.last_hash, view.synced_last_index, view.commit};
  if (std::exchange(log_, log) != log || newcomer) {
    const std::string epochs =
        absl::StrJoin(last_epochs(), ",", [](std::string* out, Epoch epoch) { out->append(ToString(epoch)); });
    happened_.push_back({.text = absl::StrCat("log_changed last=", view.last_index, " prepared=",
                                              view.synced_last_index, " committed=", view.commit, " epochs=", epochs),
                         .lamport = view.lamport,
                         .scope = api::EventScope::kAll});
  }
  const char* const section = view.in_section ? "held" : view.section_wanted ? "wanted" : "idle";
  if (std::exchange(section_, section) != section || newcomer) {
    happened_.push_back({.text = absl::StrCat("section_changed state=", section),
                         .lamport = view.lamport,
                         .scope = api::EventScope::kAll});
  }
}

void EventRecorder::EndRound(const replica::View& view, absl::Time monotonic) {
  std::erase_if(happened_, [&](const Happening& one) { return !task_lines_.Passes(one.text, monotonic); });
  for (std::string& text : task_lines_.TakeCounts(monotonic)) {
    happened_.push_back({.text = std::move(text), .lamport = view.lamport});
  }
  if (everything_) NoteCommit(view);
  if (!view.clock.known()) return;
  for (Happening& one : happened_) one.cluster_time_us = view.clock.At(monotonic);
}

void EventRecorder::NoteCommit(const replica::View& view) {
  if (view.commit <= commit_) return;
  // Rule 10: a leader decides by a quorum of PREPARE_OK; the others learn it from the leader.
  happened_.push_back({.text = absl::StrCat(view.serving ? "commit_decided" : "commit_learned", " from=", commit_ + 1,
                                            " through=", view.commit, " epoch=", ToString(view.accepted)),
                       .lamport = view.lamport,
                       .scope = api::EventScope::kAll});
  commit_ = view.commit;
}

void EventRecorder::Publish() {
  hub_->Publish(happened_);
  happened_.clear();
}

void EventRecorder::Finish() {
  for (std::string& text : task_lines_.TakeCounts(absl::InfiniteFuture()))
    happened_.push_back({.text = std::move(text)});
  Publish();
}

}  // namespace fila::node
