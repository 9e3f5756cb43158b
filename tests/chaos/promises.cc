#include "tests/chaos/promises.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace fila::chaos {
namespace {

bool Acted(const Call& call) { return call.answer == Answer::kDone || call.answer == Answer::kDoneBefore; }
bool MayHaveActed(const Call& call) { return Acted(call) || call.answer == Answer::kUnknown; }
bool EndsLease(const Call& call) { return call.kind == Kind::kAck || call.kind == Kind::kNack; }

// One task's calls, grouped by what they do.
class TaskStory {
 public:
  TaskStory(const std::vector<Call>& calls, const std::vector<absl::Time>& restarts) : restarts_(restarts) {
    for (const Call& call : calls) {
      (call.kind == Kind::kEnqueue ? enqueues_ : call.kind == Kind::kDequeue ? leases_ : updates_).push_back(&call);
    }
    std::stable_sort(leases_.begin(), leases_.end(), [](auto* a, auto* b) { return a->token < b->token; });
  }

  std::vector<Violation> Check(Drain drain) {
    CheckOrigin();
    CheckReceipts();
    CheckLeases();
    CheckUpdates();
    CheckEnd();
    if (drain == Drain::kCompleted) CheckNotLost();
    return std::move(violations_);
  }

 private:
  void Require(bool holds, const char* promise, const std::string& what) {
    if (holds) return;
    const bool known = std::any_of(violations_.begin(), violations_.end(),
                                   [&](const Violation& violation) { return violation.promise == promise; });
    if (!known) violations_.push_back({promise, what});
  }

  void CheckOrigin() {
    for (const Call* lease : leases_) {
      const bool enqueued = std::any_of(enqueues_.begin(), enqueues_.end(), [&](const Call* enqueue) {
        return MayHaveActed(*enqueue) && enqueue->content == lease->content && enqueue->start <= lease->end;
      });
      Require(enqueued, "only enqueued tasks are delivered",
              "it was delivered, but no enqueue of this payload into this queue can have succeeded");
    }
  }

  void CheckReceipts() {
    const Call* first = nullptr;
    int fresh = 0;
    bool all_known = true;
    for (const Call* enqueue : enqueues_) {
      all_known = all_known && enqueue->answer != Answer::kUnknown;
      CheckRepeat(*enqueue);
      if (!Acted(*enqueue)) continue;
      fresh += enqueue->answer == Answer::kDone ? 1 : 0;
      if (first == nullptr) first = enqueue;
      Require(first->epoch == enqueue->epoch && first->index == enqueue->index, "a repeat returns the same receipt",
              absl::StrCat("receipts name index ", first->index, " and index ", enqueue->index));
      Require(first->content == enqueue->content, "a task id has one payload", "two payloads were accepted");
    }
    Require(fresh <= 1, "a task id is enqueued once", absl::StrCat(fresh, " enqueues were answered as the first"));
    Require(first == nullptr || fresh > 0 || !all_known, "only a repeat is answered duplicate = true",
            "every enqueue was answered as a duplicate");
  }

  // A duplicate needs an earlier call with the same payload, a conflict one with another payload.
  void CheckRepeat(const Call& repeat) {
    if (repeat.answer != Answer::kDoneBefore && repeat.answer != Answer::kConflict) return;
    const bool duplicate = repeat.answer == Answer::kDoneBefore;
    const bool justified = std::any_of(enqueues_.begin(), enqueues_.end(), [&](const Call* other) {
      return other != &repeat && MayHaveActed(*other) && other->start <= repeat.end &&
             (other->content == repeat.content) == duplicate;
    });
    Require(justified, duplicate ? "only a repeat is answered duplicate = true" : "a task id has one payload",
            duplicate ? "an enqueue was answered as a duplicate, but no other enqueue can have succeeded before"
                      : "an enqueue was refused as a conflict, but no other payload can have been accepted");
  }

  // The lease cannot have begun before this time. A stream is often much older than its task.
  absl::Time EarliestStart(const Call& lease) const {
    if (!lease.streamed || enqueues_.empty()) return lease.start;
    return std::max(lease.start, std::ranges::min(enqueues_, {}, &Call::start)->start);
  }

  // The lease cannot expire before this time.
  absl::Time LiveUntil(const Call& lease) const {
    absl::Time until = EarliestStart(lease) + lease.span;
    for (const Call* update : updates_) {
      const bool extends = update->kind == Kind::kExtend && update->answer == Answer::kDone;
      if (extends && update->token == lease.token) until = std::max(until, update->start + update->span);
    }
    for (const absl::Time restart : restarts_) {
      if (restart > lease.start) until = std::min(until, restart);
    }
    return until;
  }

  // Nobody else can get the task before this time.
  absl::Time FreeFrom(const Call& lease) const {
    absl::Time from = LiveUntil(lease);
    for (const Call* update : updates_) {
      // A nack may have worked although its answer was STALE_LEASE. CheckStale reports that.
      const bool returns_task = update->kind == Kind::kNack && update->answer != Answer::kRefused;
      if (returns_task && update->token == lease.token) from = std::min(from, update->start + update->span);
    }
    return from;
  }

  void CheckLeases() {
    for (size_t i = 1; i < leases_.size(); ++i) {
      const Call& one = *leases_[i - 1];
      const Call& next = *leases_[i];
      const std::string tokens = absl::StrCat("token ", one.token, ", then ", next.token);
      if (one.token == next.token) {
        const bool repeat = one.client == next.client && one.request == next.request;
        Require(repeat && one.attempt == next.attempt, "a lease has one holder",
                absl::StrCat("two requests got token ", one.token));
        continue;
      }
      Require(one.attempt < next.attempt, "attempts rise with each lease",
              absl::StrCat(tokens, ": attempt ", one.attempt, ", then ", next.attempt));
      Require(one.start <= next.end, "tokens rise with each lease",
              absl::StrCat("token ", next.token, " was given before token ", one.token));
      if (one.start > next.end) continue;
      Require(FreeFrom(one) <= next.end + kClockSlack, "leases of a task never overlap",
              absl::StrCat(tokens, ": the first was live for another ", absl::FormatDuration(FreeFrom(one) - next.end),
                           " when the second was given"));
    }
  }

  void CheckUpdates() {
    for (const Call* update : updates_) {
      const std::string token = absl::StrCat("token ", update->token);
      if (update->answer == Answer::kDone) CheckTaken(*update, token);
      if (update->answer == Answer::kStaleLease) CheckStale(*update, token);
      Require(update->answer != Answer::kNotFound, "only an unknown task is answered NOT_FOUND",
              absl::StrCat(token, " was answered NOT_FOUND"));
    }
  }

  void CheckTaken(const Call& update, const std::string& token) {
    for (const Call* lease : leases_) {
      Require(lease->token <= update.token || lease->end >= update.start, "only the current lease token is accepted",
              absl::StrCat(token, " was accepted after token ", lease->token, " had been given"));
    }
    for (const Call* other : updates_) {
      const bool is_late_ack = update.kind == Kind::kAck && other->kind == Kind::kNack;
      const bool over =
          other != &update && EndsLease(*other) && Acted(*other) && other->token == update.token && !is_late_ack;
      Require(!over || other->end >= update.start, "only the current lease token is accepted",
              absl::StrCat(token, " was accepted after its lease had ended"));
      const bool lost = other->kind == Kind::kRenewal && other->token == update.token && other->end < update.start;
      Require(!lost || update.kind == Kind::kAck, "only an ended lease is reported as lost",
              absl::StrCat(token, " was accepted after a stream had said that it was lost"));
    }
  }

  // STALE_LEASE says that this call did nothing, so another call or the deadline must have ended the lease.
  void CheckStale(const Call& update, const std::string& token) {
    const bool ended = std::any_of(updates_.begin(), updates_.end(), [&](const Call* other) {
      return other != &update && EndsLease(*other) && MayHaveActed(*other) && other->token == update.token &&
             other->start <= update.end;
    });
    if (ended) return;
    for (const Call* lease : leases_) {
      Require(
          lease->token != update.token || LiveUntil(*lease) <= update.end + kClockSlack,
          "only an ended lease is answered STALE_LEASE",
          absl::StrCat(token, " was answered STALE_LEASE, but its lease was live and no other call can have ended it"));
    }
  }

  void CheckEnd() {
    constexpr char kPromise[] = "a finished task stays finished";
    for (const Call* ack : updates_) {
      if (ack->kind != Kind::kAck || !Acted(*ack)) continue;
      for (const Call* lease : leases_) {
        Require(lease->token <= ack->token && lease->start <= ack->end, kPromise,
                absl::StrCat("it was acknowledged with token ", ack->token, " and delivered again with token ",
                             lease->token));
      }
      for (const Call* repeat : updates_) {
        const bool repeats = repeat->kind == Kind::kAck && repeat->token == ack->token && repeat->start > ack->end;
        Require(!repeats || repeat->answer != Answer::kStaleLease, "a repeated ack is answered ALREADY_DONE",
                absl::StrCat("token ", ack->token, " was answered STALE_LEASE after its ack"));
      }
    }
    const auto acks = std::count_if(updates_.begin(), updates_.end(), [](const Call* call) {
      return call->kind == Kind::kAck && call->answer == Answer::kDone;
    });
    Require(acks <= 1, kPromise, absl::StrCat(acks, " acks were answered OK"));
  }

  void CheckNotLost() {
    const bool accepted = std::any_of(enqueues_.begin(), enqueues_.end(), [](auto* call) { return Acted(*call); });
    const bool finished = std::any_of(updates_.begin(), updates_.end(),
                                      [](auto* call) { return call->kind == Kind::kAck && MayHaveActed(*call); });
    Require(!accepted || finished, "no acknowledged enqueue is lost",
            leases_.empty() ? "it was never delivered" : "it is gone, but no ack can have succeeded");
  }

  const std::vector<absl::Time>& restarts_;
  std::vector<const Call*> enqueues_;
  std::vector<const Call*> leases_;   // by token
  std::vector<const Call*> updates_;  // acks, nacks, extensions and renewals
  std::vector<Violation> violations_;
};

// Each with a space before it.
std::string Arguments(const Call& call) {
  switch (call.kind) {
    case Kind::kEnqueue:
      return Acted(call) ? absl::StrCat(" epoch=", ToString(call.epoch), " index=", call.index) : "";
    case Kind::kDequeue:
      return absl::StrCat(" token=", call.token, " attempt=", call.attempt, " request=", call.request,
                          " lease=", absl::FormatDuration(call.span));
    case Kind::kNack:
      return absl::StrCat(" token=", call.token, " delay=", absl::FormatDuration(call.span));
    case Kind::kAck:
    case Kind::kExtend:
    case Kind::kRenewal:
      return absl::StrCat(" token=", call.token);
  }
  return "";
}

}  // namespace

std::string Gist(const Call& call) {
  static constexpr const char* kKinds[] = {"enqueue", "dequeue", "ack", "nack", "extend", "renewal"};
  static constexpr const char* kAnswers[] = {"outcome unknown",     "refused, nothing done", "done",     "done before",
                                             "conflicting payload", "STALE_LEASE",           "NOT_FOUND"};
  return absl::StrCat(kKinds[static_cast<int>(call.kind)], " ", kAnswers[static_cast<int>(call.answer)]);
}

std::string Describe(const Call& call) {
  const auto clock = [](absl::Time time) { return absl::FormatTime("%H:%M:%E6S", time, absl::LocalTimeZone()); };
  return absl::StrCat(clock(call.start), " - ", clock(call.end), " client ", call.client, " at ",
                      call.node == 0 ? "the leader" : absl::StrCat("node ", call.node), ": ", Gist(call),
                      Arguments(call));
}

std::vector<Violation> FindViolations(const std::vector<Call>& calls, const std::vector<absl::Time>& restarts,
                                      Drain drain) {
  return TaskStory(calls, restarts).Check(drain);
}

}  // namespace fila::chaos
