#include "server/queue/rows/rows.h"

#include <algorithm>

#include "server/queue/apply_version.h"
#include "server/queue/rows/task_tail.h"

namespace fila::queue {
namespace {

// The first byte of a row that EncodePlace wrote. No state of a task starts with it.
constexpr uint8_t kPlace = 0x1F;
// The first byte of a ReadyRow with a copy. No task id starts with it.
constexpr char kCopy = '\0';

// Tokens rise, so each is stored as its distance from the one before. A zero or the end of the row ends the list.
void WriteTokens(const std::vector<uint64_t>& tokens, RowWriter* writer) {
  uint64_t before = 0;
  for (const uint64_t token : tokens) writer->Varint(token - std::exchange(before, token));
}

std::vector<uint64_t> ReadTokens(RowReader* reader) {
  std::vector<uint64_t> tokens;
  for (uint64_t before = 0; !reader->empty(); before = tokens.back()) {
    const uint64_t distance = reader->Varint();
    if (distance == 0) break;
    tokens.push_back(before + distance);
  }
  return tokens;
}

bool HasReadyTime(const TaskRow& row) { return row.state == TaskState::kReady && row.ready_us != 0; }

bool HasCheckpoint(const TaskRow& row) { return !row.checkpoint.empty() || row.checkpoint_number != 0; }

// Those of format 8 and later follow all others.
bool HasFormat8Fields(const TaskRow& row) {
  return row.position != 0 || row.ttl_of_queue || row.added_after_us != 0 || row.max_delay_us != 0 ||
         !row.outrun_by.empty() || !row.revoke_key.empty() || row.removal != Removal::kNone ||
         row.snoozes_forgiven != 0 || row.skipped_us != 0 || row.lacked_room || row.in_retry_index ||
         HasCheckpoint(row);
}

// These follow the newer fields, in the same way.
bool HasRareFields(const TaskRow& row) {
  return row.snoozes != 0 || !row.replace_key.empty() || row.failed_in != 0 || HasFormat8Fields(row);
}

// The fields of formats 6 to 10 come last, and only if one is set.
bool HasNewerFields(const TaskRow& row) {
  return row.time_limit_us != 0 || row.at_time_limit || row.suspicion != Suspicion::kNone ||
         !row.result_problem.empty() || row.member_of != 0 || row.follow_up_of != 0 || row.progress.has_value() ||
         HasReadyTime(row) || row.dropped || HasRareFields(row);
}

void WriteNewerFields(const TaskRow& row, RowWriter* writer) {
  const bool has_sets = row.member_of != 0 || row.follow_up_of != 0;
  writer->Byte(static_cast<uint8_t>(static_cast<unsigned>(row.suspicion) | (row.alone ? 4U : 0U) |
                                    (row.at_time_limit ? 8U : 0U) | (has_sets ? 0x10U : 0U) |
                                    (row.progress.has_value() ? 0x20U : 0U) | (HasReadyTime(row) ? 0x40U : 0U) |
                                    (row.dropped ? 0x80U : 0U)));
  writer->Varint(static_cast<uint64_t>(row.time_limit_us));
  writer->Varint(row.era);
  writer->String(row.result_problem);
  if (has_sets) {
    writer->Varint(row.member_of);
    writer->Varint(row.follow_up_of);
  }
  if (row.progress.has_value()) WriteProgress(*row.progress, writer);
  if (HasReadyTime(row)) writer->Varint(static_cast<uint64_t>(row.ready_us));
  if (!HasRareFields(row)) return;
  writer->Varint(row.failed_in);
  writer->Varint(row.snoozes);
  writer->String(row.snooze_reason);
  writer->String(row.replace_key);
  writer->String(row.replaced_by);
  if (!HasFormat8Fields(row)) return;
  writer->Varint(row.position);
  writer->Byte(static_cast<uint8_t>((row.ttl_of_queue ? 1U : 0U) | static_cast<unsigned>(row.removal) << 1 |
                                    (row.snoozes_forgiven != 0 ? 8U : 0U) | (row.lacked_room ? 0x20U : 0U) |
                                    (row.skipped_us != 0 ? 0x10U : 0U) | (row.in_retry_index ? 0x40U : 0U) |
                                    (HasCheckpoint(row) ? 0x80U : 0U)));
  if (row.snoozes_forgiven != 0) writer->Varint(row.snoozes_forgiven);
  if (row.skipped_us != 0) writer->Varint(static_cast<uint64_t>(row.skipped_us));
  if (HasCheckpoint(row)) {
    writer->String(row.checkpoint);
    writer->Varint(row.checkpoint_number);
  }
  writer->Varint(static_cast<uint64_t>(row.added_after_us));
  writer->Varint(static_cast<uint64_t>(row.max_delay_us));
  writer->String(row.outrun_by);
  if (!row.revoke_key.empty()) writer->String(row.revoke_key);
}

void ReadNewerFields(RowReader* reader, TaskRow* row) {
  const unsigned flags = reader->Byte();
  row->suspicion = static_cast<Suspicion>(flags & 3U);
  row->alone = (flags & 4U) != 0;
  row->at_time_limit = (flags & 8U) != 0;
  row->time_limit_us = static_cast<int64_t>(reader->Varint());
  row->era = reader->Varint();
  row->result_problem = reader->String();
  if ((flags & 0x10U) != 0) {
    row->member_of = reader->Varint();
    row->follow_up_of = reader->Varint();
  }
  if ((flags & 0x20U) != 0) row->progress = ReadProgress(reader);
  if ((flags & 0x40U) != 0) row->ready_us = static_cast<int64_t>(reader->Varint());
  row->dropped = (flags & 0x80U) != 0;
  if (reader->empty()) return;
  row->failed_in = reader->Varint();
  row->snoozes = static_cast<uint32_t>(reader->Varint());
  row->snooze_reason = reader->String();
  row->replace_key = reader->String();
  row->replaced_by = reader->String();
  if (reader->empty()) return;
  row->position = reader->Varint();
  const unsigned more_flags = reader->Byte();
  row->ttl_of_queue = (more_flags & 1U) != 0;
  row->removal = static_cast<Removal>(more_flags >> 1 & 3U);
  row->lacked_room = (more_flags & 0x20U) != 0;
  row->in_retry_index = (more_flags & 0x40U) != 0;
  if ((more_flags & 8U) != 0) row->snoozes_forgiven = static_cast<uint32_t>(reader->Varint());
  if ((more_flags & 0x10U) != 0) row->skipped_us = static_cast<int64_t>(reader->Varint());
  if ((more_flags & 0x80U) != 0) {
    row->checkpoint = reader->String();
    row->checkpoint_number = reader->Varint();
  }
  row->added_after_us = static_cast<int64_t>(reader->Varint());
  row->max_delay_us = static_cast<int64_t>(reader->Varint());
  row->outrun_by = reader->String();
  if (!reader->empty()) row->revoke_key = reader->String();
}

// The state has only two bits. kEnded and kDead share a value: the task is ended if it was acked or cancelled, else it
// is dead.
void WriteOlderFields(const TaskRow& row, std::string* out) {
  const TaskState state = std::min(row.state, TaskState::kEnded);
  const bool ordered = row.lane != 0 || row.expires_us != 0;
  RowWriter writer(out);
  writer.Byte(static_cast<uint8_t>(static_cast<unsigned>(state) | static_cast<unsigned>(row.last_end) << 2 |
                                   (row.in_line ? 0x20U : 0U) | (row.apart ? 0x40U : 0U) | (ordered ? 0x80U : 0U)));
  if (ordered) {
    writer.Varint(row.lane);
    writer.Varint(static_cast<uint64_t>(row.expires_us));
  }
  writer.Fixed64(row.content_hash);
  writer.BigEndian32(row.call);
  writer.Varint(row.epoch.round);
  writer.Varint(ToInt(row.epoch.node));
  writer.Varint(row.index);
  writer.Varint(static_cast<uint64_t>(row.enqueued_us));
  writer.Varint(row.sequence);
  writer.Varint(row.content_bytes);
  writer.Varint(row.attempt);
  // A task that was never leased or delayed needs no more fields.
  const bool newer = HasNewerFields(row);
  if (row.token == 0 && row.due_us == 0 && !newer) return;
  writer.Varint(row.token);
  writer.Varint(static_cast<uint64_t>(row.due_us));
  writer.String(row.worker_id);
  writer.String(row.state == TaskState::kEnded ? row.result : row.request_id);
  if (row.state == TaskState::kLeased) {
    writer.Varint(static_cast<uint64_t>(row.due_us - row.leased_us));
    writer.Varint(row.extended.size());
    for (const uint32_t call : row.extended) writer.BigEndian32(call);
  }
  if (row.attempts_forgiven == 0 && row.nacked.empty() && row.released.empty() && !newer) return;
  writer.Varint(row.attempts_forgiven);
  WriteTokens(row.nacked, &writer);
  if (row.released.empty() && !newer) return;
  writer.Varint(0);
  WriteTokens(row.released, &writer);
  if (!newer) return;
  writer.Varint(0);
  WriteNewerFields(row, &writer);
}

}  // namespace

void WriteProgress(const ProgressRow& progress, RowWriter* writer) {
  writer->Varint(progress.done);
  writer->Varint(progress.total);
  writer->String(progress.note);
}

ProgressRow ReadProgress(RowReader* reader) {
  return {.done = reader->Varint(), .total = reader->Varint(), .note = reader->String()};
}

void Encode(const MetaRow& row, std::string* out) {
  RowWriter writer(out);
  writer.Varint(row.applied.index);
  writer.Varint(row.applied.epoch.round);
  writer.Varint(ToInt(row.applied.epoch.node));
  writer.Fixed64(row.applied.hash);
  writer.Fixed64(static_cast<uint64_t>(row.applied.cluster_time_us));
  writer.Fixed64(row.applied.state_hash);
  writer.Fixed64(static_cast<uint64_t>(row.lease_floor_us));
  writer.Fixed64(static_cast<uint64_t>(row.delay_due_us));
  writer.Fixed64(static_cast<uint64_t>(row.forget_due_us));
  writer.Varint(row.expiry_due_us == kNever ? 0 : static_cast<uint64_t>(row.expiry_due_us));
  writer.Varint(row.next_token);
  writer.Varint(row.next_sequence);
  writer.Varint(row.next_queue);
  writer.Varint(row.lanes_made);
  writer.Varint(row.task_count);
  for (const uint32_t queue : row.sweeping) writer.Varint(queue);
  if (row.kept_version == 0) return;
  writer.Varint(kNoQueue);
  if (row.kept_version == kApplyVersionKept) return;
  writer.Varint(row.kept_version);
  writer.Varint(row.sweeps);
  writer.Varint(row.sweep_from);
  const bool has_set_work = row.set_sweeps != 0 || row.member_news != 0;
  const bool reviews = row.retry_review.has_value() || row.failure_review.has_value() || has_set_work;
  if (row.group_due_us != kNever || reviews) writer.Varint(static_cast<uint64_t>(row.group_due_us));
  if (!reviews) return;
  const RetryReviewRow retries = row.retry_review.value_or(RetryReviewRow());  // a real one has a `to`
  writer.String(retries.queue);
  writer.Varint(retries.from);
  writer.Varint(retries.to);
  if (!row.failure_review.has_value() && !has_set_work) return;
  const FailureReviewRow failures = row.failure_review.value_or(FailureReviewRow());
  writer.String(failures.queue);
  writer.Byte(failures.in_dead ? 1 : 0);
  writer.Varint(failures.from);
  if (!has_set_work) return;
  writer.Byte(row.failure_review.has_value() ? 1 : 0);
  writer.Varint(row.set_sweeps);
  writer.Varint(row.member_news);
}

MetaRow DecodeMeta(std::string_view bytes) {
  RowReader reader(bytes);
  MetaRow row;
  row.applied.index = reader.Varint();
  row.applied.epoch.round = reader.Varint();
  row.applied.epoch.node = NodeId{static_cast<uint32_t>(reader.Varint())};
  row.applied.hash = reader.Fixed64();
  row.applied.cluster_time_us = static_cast<int64_t>(reader.Fixed64());
  row.applied.state_hash = reader.Fixed64();
  row.lease_floor_us = static_cast<int64_t>(reader.Fixed64());
  row.delay_due_us = static_cast<int64_t>(reader.Fixed64());
  row.forget_due_us = static_cast<int64_t>(reader.Fixed64());
  row.expiry_due_us = static_cast<int64_t>(reader.Varint());
  if (row.expiry_due_us == 0) row.expiry_due_us = kNever;
  row.next_token = reader.Varint();
  row.next_sequence = reader.Varint();
  row.next_queue = static_cast<uint32_t>(reader.Varint());
  row.lanes_made = reader.Varint();
  row.task_count = reader.Varint();
  while (!reader.empty() && row.kept_version == 0) {
    const auto queue = static_cast<uint32_t>(reader.Varint());
    if (queue == kNoQueue) {
      row.kept_version = kApplyVersionKept;
    } else {
      row.sweeping.push_back(queue);
    }
  }
  if (reader.empty()) return row;
  row.kept_version = static_cast<uint32_t>(reader.Varint());
  row.sweeps = reader.Varint();
  row.sweep_from = static_cast<uint32_t>(reader.Varint());
  if (!reader.empty()) row.group_due_us = static_cast<int64_t>(reader.Varint());
  if (reader.empty()) return row;
  row.retry_review = {.queue = std::string(reader.String()), .from = reader.Varint(), .to = reader.Varint()};
  if (row.retry_review->to == 0) row.retry_review.reset();
  if (reader.empty()) return row;
  row.failure_review = {.queue = std::string(reader.String()), .in_dead = reader.Byte() != 0, .from = reader.Varint()};
  if (reader.empty()) return row;
  if (reader.Byte() == 0) row.failure_review.reset();
  row.set_sweeps = reader.Varint();
  row.member_news = reader.Varint();
  return row;
}

void Encode(const Configuration& row, std::string* out) {
  RowWriter writer(out);
  writer.Varint(row.index);
  writer.Varint(row.epoch.round);
  writer.Varint(ToInt(row.epoch.node));
  for (const Member& member : row.members) {
    writer.Varint(ToInt(member.id));
    writer.Fixed64(ToInt(member.incarnation));
  }
}

Configuration DecodeConfiguration(std::string_view bytes) {
  RowReader reader(bytes);
  Configuration row;
  row.index = reader.Varint();
  row.epoch.round = reader.Varint();
  row.epoch.node = NodeId{static_cast<uint32_t>(reader.Varint())};
  while (!reader.empty()) {
    Member member;
    member.id = NodeId{static_cast<uint32_t>(reader.Varint())};
    member.incarnation = Incarnation{reader.Fixed64()};
    row.members.push_back(member);
  }
  return row;
}

void Encode(const TaskRow& row, std::string* out) {
  if (!HasTail(row)) return WriteOlderFields(row, out);
  out->push_back(kHasTail);
  WriteOlderFields(row, out);
  AppendTail(row, out);
}

TaskRow DecodeTask(std::string_view bytes) {
  TaskRow row;
  RowReader reader(TakeTail(bytes, &row));
  const unsigned flags = reader.Byte();
  row.state = static_cast<TaskState>(flags & 3U);
  row.last_end = static_cast<LeaseEnd>(flags >> 2 & 7U);
  const bool ended = row.last_end == LeaseEnd::kAcked || row.last_end == LeaseEnd::kCancelled;
  if (row.state == TaskState::kEnded && !ended) row.state = TaskState::kDead;
  row.in_line = (flags & 0x20U) != 0;
  row.apart = (flags & 0x40U) != 0;
  if ((flags & 0x80U) != 0) {
    row.lane = static_cast<uint32_t>(reader.Varint());
    row.expires_us = static_cast<int64_t>(reader.Varint());
  }
  row.content_hash = reader.Fixed64();
  row.call = reader.BigEndian32();
  row.epoch.round = reader.Varint();
  row.epoch.node = NodeId{static_cast<uint32_t>(reader.Varint())};
  row.index = reader.Varint();
  row.enqueued_us = static_cast<int64_t>(reader.Varint());
  row.sequence = reader.Varint();
  row.content_bytes = reader.Varint();
  row.attempt = static_cast<uint32_t>(reader.Varint());
  if (reader.empty()) return row;
  row.token = reader.Varint();
  row.due_us = static_cast<int64_t>(reader.Varint());
  row.worker_id = reader.String();
  (row.state == TaskState::kEnded ? row.result : row.request_id) = reader.String();
  if (row.state == TaskState::kLeased) {
    row.leased_us = row.due_us - static_cast<int64_t>(reader.Varint());
    // In a damaged row, this count can be larger than memory.
    for (uint64_t left = reader.Varint(); left > 0; --left) row.extended.push_back(reader.BigEndian32());
  }
  if (reader.empty()) return row;
  row.attempts_forgiven = static_cast<uint32_t>(reader.Varint());
  row.nacked = ReadTokens(&reader);
  row.released = ReadTokens(&reader);
  if (!reader.empty()) ReadNewerFields(&reader, &row);
  return row;
}

void EncodePlace(uint64_t sequence, std::string* out) {
  RowWriter writer(out);
  writer.Byte(kPlace);
  writer.Varint(sequence);
}

std::optional<uint64_t> DecodePlace(std::string_view bytes) {
  RowReader reader(bytes);
  if (reader.Byte() != kPlace) return std::nullopt;
  return reader.Varint();
}

void EncodeFirstRow(std::string_view task_id, std::string_view task_row, std::string* out) {
  RowWriter writer(out);
  writer.String(task_id);
  writer.String(task_row);
}

TaskRow TaskIn(std::string_view first_row) {
  RowReader reader(first_row);
  reader.String();
  return DecodeTask(reader.String());
}

std::string_view ContentIn(std::string_view first_row) {
  RowReader reader(first_row);
  reader.String();
  reader.String();
  return reader.rest();
}

void Encode(const ReadyRow& row, std::string* out) {
  if (row.task_row.empty()) {
    out->append(row.task_id);
    return;
  }
  out->push_back(kCopy);
  RowWriter(out).String(row.task_id);
  out->append(row.task_row);
}

ReadyRow DecodeReady(std::string_view bytes) {
  if (!bytes.starts_with(kCopy)) return {.task_id = bytes};
  RowReader reader(bytes.substr(1));
  return {.task_id = reader.String(), .task_row = reader.rest()};
}

void Encode(const TaskName& name, std::string* out) {
  RowWriter(out).Varint(name.queue);
  out->append(name.task_id);
}

TaskName DecodeTaskName(std::string_view bytes) {
  RowReader reader(bytes);
  const auto queue = static_cast<uint32_t>(reader.Varint());
  return {queue, reader.rest()};
}

void Encode(const SetNumberRow& row, std::string* out) {
  RowWriter writer(out);
  writer.String(row.name);
  writer.Varint(row.content_bytes);
  out->append(row.follow_up);
}

SetNumberRow DecodeSetNumber(std::string_view bytes) {
  RowReader reader(bytes);
  return {.name = reader.String(), .content_bytes = reader.Varint(), .follow_up = reader.rest()};
}

ForgetRow DecodeForget(std::string_view bytes) {
  RowReader reader(bytes);
  ForgetRow row;
  row.kind = static_cast<RowKind>(reader.Byte());
  row.queue = static_cast<uint32_t>(reader.Varint());
  while (!reader.empty()) row.names.push_back(reader.String());
  return row;
}

void Encode(const std::vector<RequestLease>& leases, std::string* out) {
  RowWriter writer(out);
  for (const RequestLease& lease : leases) {
    writer.String(lease.task_id);
    writer.Varint(lease.token);
  }
}

std::vector<RequestLease> DecodeRequest(std::string_view bytes) {
  RowReader reader(bytes);
  std::vector<RequestLease> leases;
  while (!reader.empty()) {
    const std::string_view task_id = reader.String();
    leases.push_back({task_id, reader.Varint()});
  }
  return leases;
}

void Encode(const RequestStateRow& row, std::string* out) {
  RowWriter writer(out);
  writer.Varint(row.live);
  writer.Varint(row.deliveries);
  writer.Varint(row.undelivered);
}

RequestStateRow DecodeRequestState(std::string_view bytes) {
  RowReader reader(bytes);
  RequestStateRow row;
  row.live = reader.Varint();
  row.deliveries = reader.Varint();
  row.undelivered = reader.Varint();
  return row;
}

}  // namespace fila::queue
