#include "server/frontend/http/api/always_answered.h"

#include <algorithm>
#include <array>
#include <set>
#include <string_view>

#include "server/frontend/http/api/routes.h"
#include "server/frontend/http/api/translation.h"

namespace fila::rest {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;

// The protos can't say that a message is always set.
constexpr auto kAlwaysSet = std::to_array<std::string_view>({"fila.v1.Attempt.end_time",
                                                             "fila.v1.Cause.first_time",
                                                             "fila.v1.Cause.last_time",
                                                             "fila.v1.CloseSetResponse.set",
                                                             "fila.v1.CreateQueueResponse.settings",
                                                             "fila.v1.EnqueueResponse.receipt",
                                                             "fila.v1.GetClusterStatusResponse.rates",
                                                             "fila.v1.GetQueueStatsResponse.settings",
                                                             "fila.v1.GetSetResponse.set",
                                                             "fila.v1.GetTaskResponse.task",
                                                             "fila.v1.GetTaskStatusResponse.enqueue_time",
                                                             "fila.v1.LeasedTask.enqueue_time",
                                                             "fila.v1.LeasedTask.lease_deadline",
                                                             "fila.v1.ListedSchedule.schedule",
                                                             "fila.v1.ListedTask.task",
                                                             "fila.v1.OpenSetResponse.set",
                                                             "fila.v1.QueueSummary.settings",
                                                             "fila.v1.RunScheduleResponse.receipt",
                                                             "fila.v1.Task.enqueue_time",
                                                             "fila.v1.UpdateQueueResponse.settings"});

std::set<std::string> TypesInRequests() {
  std::set<std::string> names;
  std::vector<const Descriptor*> open;
  for (const Route& route : Routes()) open.push_back(MethodOf(route).input_type());
  while (!open.empty()) {
    const Descriptor* const type = open.back();
    open.pop_back();
    if (type == nullptr || !names.emplace(type->full_name()).second) continue;
    for (int i = 0; i < type->field_count(); ++i) open.push_back(type->field(i)->message_type());
  }
  return names;
}

// Bytes can come under another name, as text or JSON.
bool IsAlwaysThere(const FieldDescriptor& field) {
  if (!field.has_presence()) return field.type() != FieldDescriptor::TYPE_BYTES;
  return std::ranges::find(kAlwaysSet, std::string(field.full_name())) != kAlwaysSet.end();
}

}  // namespace

std::vector<std::string> AlwaysAnswered(const Descriptor& type) {
  std::vector<std::string> names;
  static const auto* const kInRequests = new std::set<std::string>(TypesInRequests());
  if (kInRequests->contains(std::string(type.full_name()))) return names;
  for (int i = 0; i < type.field_count(); ++i) {
    if (IsAlwaysThere(*type.field(i))) names.emplace_back(type.field(i)->name());
  }
  return names;
}

}  // namespace fila::rest
