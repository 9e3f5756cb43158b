#include "server/queue/rows/row_kinds.h"

#include <algorithm>
#include <initializer_list>
#include <tuple>
#include <vector>

#include "fila/storage/v1/clock.pb.h"
#include "fila/storage/v1/set.pb.h"
#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/group_row.h"
#include "server/queue/rows/kept_row.h"
#include "server/queue/rows/revocation_rows.h"
#include "server/queue/rows/rows.h"

namespace fila::queue {
namespace {

// 0 and kNever mean that there is no such time. Keeps the order of all others.
void ShiftTimes(int64_t shift_us, std::initializer_list<int64_t*> times) {
  for (int64_t* time_us : times) {
    if (*time_us == 0 || *time_us == kNever) continue;
    *time_us = shift_us > 0 ? Later(*time_us, shift_us) : std::max<int64_t>(1, *time_us + shift_us);
  }
}

void ShiftMeta(std::string_view value, int64_t shift_us, std::string* out) {
  MetaRow row = DecodeMeta(value);
  ShiftTimes(shift_us,
             {&row.lease_floor_us, &row.delay_due_us, &row.forget_due_us, &row.expiry_due_us, &row.group_due_us});
  Encode(row, out);
}

void ShiftQueue(std::string_view value, int64_t shift_us, std::string* out) {
  QueueRow row = DecodeQueue(value);
  ShiftTimes(shift_us, {&row.removed_us, &row.refusals_until_us, &row.credit_us, &row.silence_us, &row.wake_up_us,
                        &row.history.oldest_us, &row.history.wake_up_us});
  Encode(row, out);
}

void ShiftGroup(std::string_view value, int64_t shift_us, std::string* out) {
  GroupRow row = DecodeGroup(value);
  ShiftTimes(shift_us, {&row.written_us, &row.snoozed_until_us, &row.wake_up_us});
  Encode(row, out);
}

void ShiftTask(std::string_view value, int64_t shift_us, std::string* out) {
  if (DecodePlace(value).has_value()) {
    out->append(value);
    return;
  }
  TaskRow row = DecodeTask(value);
  ShiftTimes(shift_us, {&row.enqueued_us, &row.expires_us, &row.due_us, &row.leased_us, &row.ready_us});
  Encode(row, out);
}

void ShiftLine(std::string_view value, int64_t shift_us, std::string* out) {
  RowReader reader(value);
  const std::string_view task_id = reader.String();
  std::string task;
  ShiftTask(reader.String(), shift_us, &task);
  EncodeFirstRow(task_id, task, out);
  out->append(reader.rest());
}

void ShiftAttempts(std::string_view value, int64_t shift_us, std::string* out) {
  std::vector<AttemptRow> attempts = DecodeAttempts(value);
  for (AttemptRow& attempt : attempts) ShiftTimes(shift_us, {&attempt.leased_us, &attempt.ended_us});
  Encode(attempts, out);
}

void ShiftKept(std::string_view value, int64_t shift_us, std::string* out) {
  KeptRow row = DecodeKept(value);
  ShiftTimes(shift_us, {&row.ended_us, &row.leased_us});
  std::string task;
  ShiftTask(row.task, shift_us, &task);
  row.task = task;
  Encode(row, out);
}

void ShiftRevoked(std::string_view value, int64_t shift_us, std::string* out) {
  RevokedRow row = DecodeRevoked(value);
  ShiftTimes(shift_us, {&row.revoked_us, &row.leased_us});
  Encode(row, out);
}

void ShiftSet(std::string_view value, int64_t shift_us, std::string* out) {
  storage::v1::SetState set;
  std::ignore = set.ParseFromArray(value.data(), static_cast<int>(value.size()));
  int64_t forget_us = set.forget_us();
  int64_t look_us = set.look_us();
  int64_t name_free_us = set.name_free_us();
  int64_t opened_us = set.opened_us();
  int64_t closed_us = set.closed_us();
  ShiftTimes(shift_us, {&forget_us, &look_us, &name_free_us, &opened_us, &closed_us});
  set.set_opened_us(opened_us);
  set.set_closed_us(closed_us);
  set.set_name_free_us(name_free_us);
  set.set_forget_us(forget_us);
  set.set_look_us(look_us);
  std::ignore = set.SerializeToString(out);
}

// Each moment keeps its date. A catch-up that had not taken effect was meant for the other cluster.
void ShiftClock(std::string_view value, int64_t shift_us, std::string* out) {
  storage::v1::StoredClock clock;
  std::ignore = clock.ParseFromArray(value.data(), static_cast<int>(value.size()));
  clock.clear_pending();
  for (storage::v1::ClockSpan& span : *clock.mutable_spans()) {
    span.set_from_us(span.from_us() + shift_us);
    span.set_lag_us(span.lag_us() - shift_us);
  }
  std::ignore = clock.SerializeToString(out);
}

void ShiftDueKey(std::string_view key, int64_t shift_us, std::string* out) {
  RowReader reader(key);
  const auto kind = static_cast<RowKind>(reader.Byte());
  auto due_us = static_cast<int64_t>(reader.BigEndian64());
  ShiftTimes(shift_us, {&due_us});
  DueKey(kind, due_us, reader.BigEndian64(), out);
  out->append(reader.rest());
}

// Drops its copy of the task, which has the old times.
void ShiftReady(std::string_view value, int64_t, std::string* out) { out->append(DecodeReady(value).task_id); }

void HasNoTimes(std::string_view value, int64_t, std::string* out) { out->append(value); }

// A missing kind or column is an error in every build.
#pragma GCC diagnostic push
#pragma GCC diagnostic error "-Wswitch"
#pragma GCC diagnostic error "-Wmissing-field-initializers"
constexpr RowTraits DescribeKind(RowKind kind) {
  using enum KeyStart;
  using enum Found;
  using enum Written;
  using enum Restored;
  constexpr std::string_view kCalls = "what is remembered of earlier calls";
  // clang-format off
  switch (kind) {
    // Columns: key, found, written, restored, shift, meaning.
    case RowKind::kMeta:          return {kOther,  kByKey,   kOften, kNo,  ShiftMeta,     "counters"};
    case RowKind::kConfiguration: return {kOther,  kByKey,   kOften, kNo,  HasNoTimes,    "members"};
    case RowKind::kClock:         return {kOther,  kByKey,   kOften, kYes, ShiftClock,    "clocks"};
    case RowKind::kQueue:         return {kOther,  kScanned, kOften, kYes, ShiftQueue,    "queues"};
    case RowKind::kQueueName:     return {kNumber, kByKey,   kOften, kYes, HasNoTimes,    "queues"};
    case RowKind::kSettings:      return {kNumber, kByKey,   kOften, kYes, HasNoTimes,    "queues"};
    case RowKind::kTask:          return {kNumber, kByKey,   kOften, kYes, ShiftTask,     "tasks"};
    case RowKind::kLine:          return {kNumber, kScanned, kOnce,  kYes, ShiftLine,     "tasks"};
    case RowKind::kReturned:      return {kNumber, kScanned, kOnce,  kYes, ShiftReady,    "tasks"};
    case RowKind::kLater:         return {kNumber, kScanned, kOnce,  kYes, HasNoTimes,    "tasks"};
    case RowKind::kContent:       return {kNumber, kByKey,   kOnce,  kYes, HasNoTimes,    "tasks"};
    case RowKind::kAttempts:      return {kNumber, kByKey,   kOften, kYes, ShiftAttempts, "tasks"};
    case RowKind::kDead:          return {kNumber, kScanned, kOnce,  kYes, HasNoTimes,    "tasks"};
    case RowKind::kRetrying:      return {kNumber, kScanned, kOnce,  kYes, HasNoTimes,    "tasks"};
    case RowKind::kResuming:      return {kNumber, kScanned, kOnce,  kYes, HasNoTimes,    "tasks"};
    case RowKind::kRestore:       return {kOther,  kByKey,   kOften, kNo,  HasNoTimes,    "counters"};
    case RowKind::kSchedule:      return {kOther,  kScanned, kOften, kYes, HasNoTimes,    "schedules"};
    case RowKind::kTickDue:       return {kOther,  kScanned, kOften, kYes, HasNoTimes,    "schedules"};
    case RowKind::kOutcome:       return {kNumber, kByKey,   kOften, kYes, HasNoTimes,    kCalls};
    case RowKind::kRefusal:       return {kNumber, kByKey,   kOften, kYes, HasNoTimes,    kCalls};
    case RowKind::kLane:          return {kNumber, kByKey,   kOften, kYes, HasNoTimes,    "tasks"};
    case RowKind::kLaneName:      return {kNumber, kScanned, kOnce,  kYes, HasNoTimes,    "tasks"};
    case RowKind::kTurn:          return {kNumber, kScanned, kOnce,  kYes, HasNoTimes,    "tasks"};
    case RowKind::kLeaseDue:      return {kTime,   kScanned, kOnce,  kYes, HasNoTimes,    "leases"};
    case RowKind::kDelayDue:      return {kTime,   kScanned, kOnce,  kYes, HasNoTimes,    "tasks"};
    case RowKind::kExpiryDue:     return {kTime,   kScanned, kOften, kYes, HasNoTimes,    "tasks"};
    case RowKind::kForgetDue:     return {kTime,   kScanned, kOnce,  kYes, HasNoTimes,    kCalls};
    case RowKind::kRequest:       return {kNumber, kByKey,   kOnce,  kYes, HasNoTimes,    "leases"};
    case RowKind::kRequestState:  return {kNumber, kByKey,   kOften, kYes, HasNoTimes,    "leases"};
    case RowKind::kSuspect:       return {kNumber, kScanned, kOnce,  kYes, HasNoTimes,    "tasks"};
    case RowKind::kSet:           return {kOther,  kScanned, kOften, kYes, ShiftSet,      "sets"};
    case RowKind::kSetNumber:     return {kOther,  kByKey,   kOnce,  kYes, HasNoTimes,    "sets"};
    case RowKind::kFollowUp:      return {kOther,  kByKey,   kOnce,  kYes, HasNoTimes,    "sets"};
    case RowKind::kMember:        return {kOther,  kScanned, kOften, kYes, HasNoTimes,    "sets"};
    case RowKind::kEndedMember:   return {kOther,  kByKey,   kOften, kYes, HasNoTimes,    "sets"};
    case RowKind::kMemberRecord:  return {kOther,  kByKey,   kOften, kYes, HasNoTimes,    "sets"};
    case RowKind::kMemberId:      return {kNumber, kByKey,   kOften, kYes, HasNoTimes,    "sets"};
    case RowKind::kSharer:        return {kOther,  kScanned, kOnce,  kYes, HasNoTimes,    "sets"};
    case RowKind::kMemberNews:    return {kOther,  kScanned, kOnce,  kYes, HasNoTimes,    "sets"};
    case RowKind::kSetSweep:      return {kOther,  kScanned, kOnce,  kYes, HasNoTimes,    "sets"};
    case RowKind::kSweep:         return {kNumber, kScanned, kOnce,  kYes, HasNoTimes,    "tasks"};
    case RowKind::kGroup:         return {kNumber, kScanned, kOften, kYes, ShiftGroup,    "groups"};
    case RowKind::kGroupDue:      return {kTime,   kScanned, kOnce,  kYes, HasNoTimes,    "groups"};
    case RowKind::kReplaceable:   return {kNumber, kByKey,   kOnce,  kYes, HasNoTimes,    "tasks"};
    case RowKind::kDelivered:     return {kNumber, kByKey,   kOften, kYes, HasNoTimes,    "tasks"};
    case RowKind::kRunning:       return {kNumber, kByKey,   kOften, kYes, HasNoTimes,    "leases"};
    case RowKind::kHeld:          return {kNumber, kScanned, kOnce,  kYes, HasNoTimes,    "tasks"};
    case RowKind::kCall:          return {kNumber, kByKey,   kOften, kYes, HasNoTimes,    kCalls};
    case RowKind::kReusedId:      return {kNumber, kScanned, kOften, kYes, HasNoTimes,    kCalls};
    case RowKind::kRotation:      return {kNumber, kScanned, kOnce,  kYes, HasNoTimes,    "tasks"};
    case RowKind::kStackTrace:    return {kNumber, kByKey,   kOnce,  kYes, HasNoTimes,    "tasks"};
    case RowKind::kKept:          return {kNumber, kScanned, kOnce,  kYes, ShiftKept,     "ended tasks"};
    case RowKind::kKeptIndex:     return {kNumber, kScanned, kOnce,  kYes, HasNoTimes,    "ended tasks"};
    case RowKind::kRevocable:     return {kOther,  kScanned, kOnce,  kYes, ShiftRevoked,  "revokes"};
    case RowKind::kRevoked:       return {kOther,  kByKey,   kOften, kYes, ShiftRevoked,  "revokes"};
    case RowKind::kRevokedRing:   return {kOther,  kByKey,   kOften, kYes, HasNoTimes,    "revokes"};
  }
  // clang-format on
  return {kNumber, kByKey, kOften, kYes, HasNoTimes, "tasks"};  // no kind; only a damaged key has this
}
#pragma GCC diagnostic pop

}  // namespace

constinit const std::array<RowTraits, 256> kRowTraits = [] {
  std::array<RowTraits, 256> all{};
  for (size_t byte = 0; byte < all.size(); ++byte) all[byte] = DescribeKind(static_cast<RowKind>(byte));
  return all;
}();

ShiftedRow ShiftRow(std::string_view key, std::string_view value, int64_t shift_us) {
  const RowTraits& traits = TraitsOf(key.front());
  ShiftedRow row = {.key = std::string(key), .value = {}};
  if (traits.key == KeyStart::kTime) ShiftDueKey(key, shift_us, &row.key);
  traits.shift(value, shift_us, &row.value);
  return row;
}

}  // namespace fila::queue
