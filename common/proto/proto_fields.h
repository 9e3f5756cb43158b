// Reads and writes the field of a message that a table names. The field must have the type that the function says.
#ifndef FILA_COMMON_PROTO_PROTO_FIELDS_H_
#define FILA_COMMON_PROTO_PROTO_FIELDS_H_

#include <cstdint>

#include "absl/time/time.h"
#include "common/proto/proto_time.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/duration.pb.h"
#include "google/protobuf/message.h"

namespace fila {

using ProtoField = google::protobuf::FieldDescriptor;

// A number is a bool, a uint32, an int64 or a uint64.
inline uint64_t NumberField(const google::protobuf::Message& message, const ProtoField* field) {
  const google::protobuf::Reflection& fields = *message.GetReflection();
  const ProtoField::CppType type = field->cpp_type();
  if (type == ProtoField::CPPTYPE_BOOL) return fields.GetBool(message, field) ? 1 : 0;
  if (type == ProtoField::CPPTYPE_UINT32) return fields.GetUInt32(message, field);
  if (type == ProtoField::CPPTYPE_INT64) return static_cast<uint64_t>(fields.GetInt64(message, field));
  return fields.GetUInt64(message, field);
}

// The number must fit.
inline void SetNumberField(google::protobuf::Message* message, const ProtoField* field, uint64_t number) {
  const google::protobuf::Reflection& fields = *message->GetReflection();
  const ProtoField::CppType type = field->cpp_type();
  if (type == ProtoField::CPPTYPE_BOOL) return fields.SetBool(message, field, number != 0);
  if (type == ProtoField::CPPTYPE_UINT32) return fields.SetUInt32(message, field, static_cast<uint32_t>(number));
  if (type == ProtoField::CPPTYPE_INT64) return fields.SetInt64(message, field, static_cast<int64_t>(number));
  fields.SetUInt64(message, field, number);
}

inline bool IsDurationField(const ProtoField* field) {
  return field->message_type() == google::protobuf::Duration::descriptor();
}

inline const google::protobuf::Duration& DurationField(const google::protobuf::Message& message,
                                                       const ProtoField* field) {
  return static_cast<const google::protobuf::Duration&>(message.GetReflection()->GetMessage(message, field));
}

inline void SetDurationField(google::protobuf::Message* message, const ProtoField* field, absl::Duration duration) {
  message->GetReflection()->MutableMessage(message, field)->CopyFrom(ToProto(duration));
}

}  // namespace fila

#endif  // FILA_COMMON_PROTO_PROTO_FIELDS_H_
