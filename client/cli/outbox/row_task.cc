#include "client/cli/outbox/row_task.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/cpp/base/failure.h"
#include "common/proto/proto_time.h"
#include "common/text/names.h"
#include "server/frontend/shared/requests/enqueue_plan.h"

namespace fila::cli {
namespace {

constexpr absl::Duration kRowTtlMin = absl::Seconds(1);

absl::Status BadRow(const auto&... why) { return absl::InvalidArgumentError(absl::StrCat(why...)); }

// A node would refuse the whole batch for such a task, and finding it would take many calls.
absl::Status CheckAsNode(const v1::NewTask& task) {
  static const auto* const settings = new api::ApiSettings;
  v1::EnqueueRequest request;
  *request.mutable_task() = task;
  storage::v1::EnqueueCommand command;
  const api::Refusal refusal = api::FillEnqueue(request, *settings, absl::Now(), &command);
  return refusal ? client::Classify(api::ToRpcStatus(*refusal)).status : absl::OkStatus();
}

// The duration becomes at least `least`, unless it is 0, which means none.
void Shorten(google::protobuf::Duration& duration, absl::Duration by, absl::Duration least) {
  const absl::Duration given = FromProto(duration);
  if (given >= least) duration = ToProto(std::max(given - by, least));
}

}  // namespace

absl::StatusOr<RowRequest> RequestOfRow(OutboxRow& row) {
  absl::StatusOr<RowRequest> request = ReadRowOptions(row.options);
  if (!request.ok()) return request;
  if (auto* const close = std::get_if<v1::CloseSetRequest>(&*request)) {
    close->set_force(true);
    return request;
  }
  if (!IsQueueName(row.queue)) {
    return BadRow("queue must be 1-80 lower-case letters, digits, dots, underscores and dashes, ",
                  "with a letter or digit at both ends");
  }
  if (row.payload_bytes > kRowPayloadBytesMax) {
    return BadRow("payload has ", row.payload_bytes,
                  " bytes, more than the nodes allow (--max_payload_bytes, 1 MiB by default)");
  }
  if (auto* const open = std::get_if<v1::OpenSetRequest>(&*request)) {
    open->set_queue(row.queue);
    open->set_from_outbox(true);
    open->mutable_task()->clear_task_id();
    open->mutable_task()->set_payload(std::move(row.payload));
    if (open->task().set().empty() || IsQueueName(open->task().set())) return request;
    return BadRow("in options, set must be the name of a set");
  }
  auto& task = std::get<v1::NewTask>(*request);
  if (task.task_id().empty()) task.set_task_id(row.task_id);
  // Without an id, each repeat would add another task.
  if (task.task_id().empty() || !IsUtf8(task.task_id())) return BadRow("task_id must be 1-128 bytes of text");
  // The same for every relay that sends this row, and for no other row: a table that is truncated can repeat its ids.
  if (task.request_id().empty()) task.set_request_id(absl::StrCat(row.key.id, "@", row.key.created));
  if (absl::Status valid = CheckAsNode(task); !valid.ok()) return valid;  // each node has its own limit for payloads
  task.set_payload(std::move(row.payload));
  return request;
}

void CountFromInsert(absl::Duration age, v1::NewTask& task) {
  const absl::Duration ttl = FromProto(task.ttl());
  if (task.has_delay()) Shorten(*task.mutable_delay(), age, absl::ZeroDuration());
  if (task.has_max_delay()) Shorten(*task.mutable_max_delay(), age, absl::Microseconds(1));
  if (task.has_ttl()) Shorten(*task.mutable_ttl(), age, kRowTtlMin);
  if (ttl < kRowTtlMin || ttl > age) return;
  // It has expired in the table, and its queue should treat it like any expired task. A node refuses a ttl that ends
  // before the delay, so it ends a microsecond later. The task must not replace one that can still run.
  *task.mutable_delay() = ToProto(kRowTtlMin - absl::Microseconds(1));
  task.clear_replace_key();
  task.clear_max_delay();
}

}  // namespace fila::cli
