// The ids that make a call that adds a task safe to retry. Thread-safe.
#ifndef FILA_CLIENT_CPP_BASE_CALL_IDS_H_
#define FILA_CLIENT_CPP_BASE_CALL_IDS_H_

#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/uuid.h"

namespace fila::client {

// A node only compares it with that of the same task id, so 60 random bits are plenty. They also need no allocation.
inline std::string MakeRequestId() { return absl::StrCat(absl::Hex(RandomNumber() >> 4)); }

// Fills in what the caller has left empty, in a NewTask or a RunScheduleRequest. Call it before the first attempt.
template <typename Task>
void FillIds(Task& task) {
  const bool makes_id = task.task_id().empty();
  if (makes_id) MakeUuid(task.mutable_task_id());
  // No earlier call can have had an id that was made just now.
  if (task.request_id().empty()) task.set_request_id(makes_id ? "0" : MakeRequestId());
}

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_BASE_CALL_IDS_H_
