#include "server/api/admin_listing.h"

#include <google/protobuf/unknown_field_set.h>
#include <grpcpp/support/slice.h>

#include <cstdint>
#include <optional>

#include "server/requests/admin_validation.h"

namespace fila::api {
namespace {

using google::protobuf::UnknownField;
using google::protobuf::UnknownFieldSet;

// The numbers in the first release's ListTasksRequest.
enum OldField { kQueue = 1, kState = 2, kPageSize = 3, kPageToken = 4, kConsistency = 5 };

// Returns nothing for a request of today. The old state, page token and consistency have other wire types than today's
// fields with their numbers, and today's field 3 is a bool. An old request with none of these signs has no state, and
// the first release refused it.
std::optional<v1::ListTasksRequest> FromOldNumbers(const UnknownFieldSet& fields) {
  v1::ListTasksRequest request;
  bool old = false;
  for (int i = 0; i < fields.field_count(); ++i) {
    const UnknownField& field = fields.field(i);
    const bool number = field.type() == UnknownField::TYPE_VARINT;
    const bool text = field.type() == UnknownField::TYPE_LENGTH_DELIMITED;
    if (text && field.number() == kQueue) {
      request.set_queue(field.length_delimited());
    } else if (number && field.number() == kPageSize) {
      request.set_page_size(static_cast<uint32_t>(field.varint()));
      old = old || field.varint() > 1;
    } else if (number && field.number() == kState) {
      request.set_state(static_cast<v1::TaskState>(field.varint()));
      old = true;
    } else if (text && field.number() == kPageToken) {
      request.set_page_token(field.length_delimited());
      old = true;
    } else if (number && field.number() == kConsistency) {
      request.set_consistency(static_cast<v1::ReadConsistency>(field.varint()));
      old = true;
    }
  }
  return old ? std::optional(request) : std::nullopt;
}

void RepeatUnderOldNames(v1::ListedTask* listed) {
  const v1::Task& task = listed->task();
  listed->set_queue(task.queue());
  listed->set_task_id(task.task_id());
  listed->set_state(task.state());
  listed->set_attempt(task.attempt());
  listed->set_worker_id(task.worker_id());
  if (task.has_enqueue_time()) *listed->mutable_enqueue_time() = task.enqueue_time();
  if (task.has_age()) *listed->mutable_age() = task.age();
  if (task.has_due_time()) *listed->mutable_due_time() = task.due_time();
  if (task.has_last_attempt()) *listed->mutable_last_attempt() = task.last_attempt();
}

}  // namespace

Refusal ParseListing(const grpc::ByteBuffer& bytes, v1::ListTasksRequest* request, ListingShape* shape) {
  grpc::Slice whole;
  UnknownFieldSet fields;
  if (!bytes.DumpToSingleSlice(&whole).ok() ||
      !request->ParseFromArray(whole.begin(), static_cast<int>(whole.size())) ||
      !fields.ParseFromArray(whole.begin(), static_cast<int>(whole.size()))) {
    return BadField("request", "REQUEST_INVALID", "must be a ListTasksRequest");
  }
  *shape = request->state() == v1::TASK_STATE_UNSPECIFIED ? ListingShape::kCurrent : ListingShape::kOldNames;
  if (const std::optional<v1::ListTasksRequest> old = FromOldNumbers(fields)) {
    *request = *old;
    *shape = ListingShape::kOldNumbers;
  }
  if (*shape == ListingShape::kCurrent) return std::nullopt;
  if (request->state() != v1::TASK_STATE_DEAD)
    return BadField("state", "STATE_NOT_LISTED", "must be TASK_STATE_DEAD (5)");
  if (!IsEmpty(request->filter()))
    return BadField("state", "STATES_NOT_ALLOWED", "can't be used with filter; use filter.states");
  request->mutable_filter()->add_states(v1::TASK_STATE_DEAD);
  return std::nullopt;
}

grpc::ByteBuffer SerializeListing(v1::ListTasksResponse response, ListingShape shape) {
  if (shape == ListingShape::kOldNames) {
    for (v1::ListedTask& listed : *response.mutable_tasks()) RepeatUnderOldNames(&listed);
  } else if (shape == ListingShape::kOldNumbers) {
    UnknownFieldSet* bare = v1::ListTasksResponse::GetReflection()->MutableUnknownFields(&response);
    for (const v1::ListedTask& listed : response.tasks()) {
      bare->AddLengthDelimited(v1::ListTasksResponse::kTasksFieldNumber, listed.task().SerializeAsString());
    }
    response.clear_tasks();
  }
  const grpc::Slice bytes(response.SerializeAsString());
  return {&bytes, 1};
}

}  // namespace fila::api
