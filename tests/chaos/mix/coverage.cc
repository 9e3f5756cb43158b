#include "tests/chaos/mix/coverage.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "fila/v1/broadcast.pb.h"
#include "fila/v1/cluster.pb.h"
#include "fila/v1/schedule.pb.h"
#include "fila/v1/set.pb.h"
#include "fila/v1/worker.pb.h"
#include "grpc/health/v1/health.pb.h"
#include "grpc/reflection/v1/reflection.pb.h"
#include "grpc/reflection/v1alpha/reflection.pb.h"

namespace fila::chaos {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;

struct Exemption {
  const char* part;  // its end
  const char* reason;
};

// No valid request has these. The step ForbiddenFields checks that they are refused.
constexpr auto kExemptions = std::to_array<Exemption>({
    {".Nack.leases.result", "only a task that is done has a result"},
    {".ExtendLease.leases.result", "only a task that is done has a result"},
    {".CreateSchedule.schedule.task.task_id", "each tick has its own id"},
    {".CreateSchedule.schedule.task.deliver_at", "each tick has its own time"},
    {".CreateSchedule.schedule.task.set", "a schedule outlives any set"},
    {".CreateSchedule.schedule.task.traceparent", "ticks don't belong to their creator's trace"},
    {".CreateSchedule.schedule.task.tracestate", "ticks don't belong to their creator's trace"},
    {".CreateSchedule.schedule.task.webhook_id", "each tick has its own"},
    {".OpenSet.task.webhook_id", "only a task that existed before brings one"},
    {".task.queue", "only the tasks of a batch name their queues"},
    {".OpenSet.task.task_id", "the set chooses the id"},
    {".OpenSet.task.deliver_at", "nobody knows when the set finishes"},
    {".filter.cause", "some calls choose no dead letters, or all causes"},
    {".filter.ended_from", "most calls can't choose from the history"},
    {".filter.ended_before", "most calls can't choose from the history"},
    {".filter.history_number", "most calls can't choose from the history"},
    {".default_burst", "only responses have it"},
});

// Maps, durations and the like count as single values. So do the parts of a Settle: stories send half of their acks
// and the like that way, and their fields count for the call of that name.
bool HasOwnFields(const FieldDescriptor& field) {
  return field.message_type() != nullptr && !field.is_map() &&
         field.containing_type() != v1::SettlePart::descriptor() &&
         field.message_type()->file()->package() != "google.protobuf";
}

std::string PartOf(Transport transport, const MethodDescriptor& method) {
  return absl::StrCat(NameOf(transport), " ", method.full_name());
}

void AddParts(Transport transport, const MethodDescriptor& method, std::set<std::string>* parts) {
  parts->insert(PartOf(transport, method));
  std::vector<std::pair<std::string, const Descriptor*>> open = {{PartOf(transport, method), method.input_type()}};
  while (!open.empty()) {
    const auto [path, type] = open.back();
    open.pop_back();
    for (int i = 0; i < type->field_count(); ++i) {
      const FieldDescriptor& field = *type->field(i);
      const std::string part = absl::StrCat(path, ".", field.name());
      parts->insert(part);
      if (HasOwnFields(field)) open.emplace_back(part, field.message_type());
      for (int value = 1; field.enum_type() != nullptr && value < field.enum_type()->value_count(); ++value) {
        parts->emplace(field.enum_type()->value(value)->full_name());
      }
    }
  }
}

std::vector<const MethodDescriptor*> PublicMethods() {
  std::vector<const MethodDescriptor*> methods;
  for (const auto* service : PublicServices()) {
    for (int i = 0; i < service->method_count(); ++i) methods.push_back(service->method(i));
  }
  return methods;
}

}  // namespace

std::vector<const google::protobuf::ServiceDescriptor*> PublicServices() {
  std::vector<const google::protobuf::ServiceDescriptor*> services;
  for (const Descriptor* type :
       {v1::NewTask::descriptor(), v1::Task::descriptor(), v1::Schedule::descriptor(), v1::Member::descriptor(),
        v1::TaskSet::descriptor(), v1::Broadcast::descriptor(), v1::HeldTask::descriptor(),
        grpc::health::v1::HealthCheckRequest::descriptor(), grpc::reflection::v1::ServiceResponse::descriptor(),
        grpc::reflection::v1alpha::ServiceResponse::descriptor()}) {
    for (int i = 0; i < type->file()->service_count(); ++i) services.push_back(type->file()->service(i));
  }
  return services;
}

const MethodDescriptor& FindMethod(const std::string& name) {
  for (const MethodDescriptor* method : PublicMethods()) {
    if (absl::EndsWith(method->full_name(), "." + name)) return *method;
  }
  throw WrongAnswer("there is no method " + name);
}

void Coverage::Add(Transport transport, const MethodDescriptor& method, const Message& request) {
  used_.insert(PartOf(transport, method));
  std::vector<std::pair<std::string, const Message*>> open = {{PartOf(transport, method), &request}};
  while (!open.empty()) {
    const auto [path, message] = open.back();
    open.pop_back();
    const google::protobuf::Reflection& reflection = *message->GetReflection();
    std::vector<const FieldDescriptor*> present;
    reflection.ListFields(*message, &present);
    for (const FieldDescriptor* field : present) {
      const std::string part = absl::StrCat(path, ".", field->name());
      used_.insert(part);
      const bool repeated = field->is_repeated();
      for (int i = 0; i < (repeated ? reflection.FieldSize(*message, field) : 1); ++i) {
        if (HasOwnFields(*field)) {
          open.emplace_back(part, repeated ? &reflection.GetRepeatedMessage(*message, field, i)
                                           : &reflection.GetMessage(*message, field));
        } else if (field->enum_type() != nullptr) {
          const int number =
              repeated ? reflection.GetRepeatedEnumValue(*message, field, i) : reflection.GetEnumValue(*message, field);
          if (const auto* value = field->enum_type()->FindValueByNumber(number)) used_.emplace(value->full_name());
        }
      }
    }
  }
}

std::vector<std::string> Coverage::Gaps() const {
  std::set<std::string> unused;
  for (const MethodDescriptor* method : PublicMethods()) {
    AddParts(Transport::kGrpc, *method, &unused);
    if (HasRoute(*method)) AddParts(Transport::kHttp, *method, &unused);
  }
  for (const std::string& part : used_) unused.erase(part);
  std::vector<std::string> gaps;
  for (const Exemption& exemption : kExemptions) {
    if (std::erase_if(unused, [&](const std::string& part) { return absl::EndsWith(part, exemption.part); }) == 0) {
      gaps.push_back(absl::StrCat("no longer exempt: ", exemption.part, " (", exemption.reason, ")"));
    }
  }
  gaps.insert(gaps.end(), unused.begin(), unused.end());
  return gaps;
}

}  // namespace fila::chaos
