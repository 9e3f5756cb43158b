#include "server/frontend/shared/connections/request_parser.h"

#include <cstdint>

#include "google/protobuf/descriptor.h"
#include "google/protobuf/io/coded_stream.h"
#include "grpcpp/impl/codegen/proto_utils.h"
#include "grpcpp/support/byte_buffer.h"

namespace fila::connections {
namespace {

using google::protobuf::FieldDescriptor;

// A string or message takes at least two bytes, so a request of this size is harmless.
constexpr size_t kUncountedRequestBytes = 2 * kListItemsMax;

// The last three bits of a field's tag. The others are for groups, which proto3 doesn't have.
enum WireType : uint32_t { kVarint = 0, kFixed64 = 1, kWithLength = 2, kFixed32 = 5 };
constexpr uint32_t kWireTypeBits = 3;

// Walks through a serialized request, and stops at the first limit.
class ValueCount {
 public:
  explicit ValueCount(grpc::ByteBuffer* bytes) : reader_(bytes), in_(&reader_) {
    in_.PushLimit(static_cast<int>(bytes->Length()));
  }

  std::optional<Unparsed> Check(const google::protobuf::Descriptor& type) {
    if (CountMessage(type)) return std::nullopt;
    return problem_;
  }

 private:
  bool CountMessage(const google::protobuf::Descriptor& type) {
    while (in_.BytesUntilLimit() > 0) {
      if (++values_ > kRequestValuesMax) return Stop({.why = Unparsed::Why::kTooManyValues});
      const uint32_t tag = in_.ReadTag();
      const FieldDescriptor* const field = type.FindFieldByNumber(static_cast<int>(tag >> kWireTypeBits));
      if (tag == 0 || !CountItems(field, 1) || !CountValue(field, tag % (1U << kWireTypeBits))) return false;
    }
    return true;
  }

  // `field` is null if it is unknown.
  bool CountValue(const FieldDescriptor* field, uint32_t wire_type) {
    uint64_t number = 0;
    if (wire_type == kVarint) return in_.ReadVarint64(&number);
    if (wire_type == kFixed64) return in_.Skip(sizeof(uint64_t));
    if (wire_type == kFixed32) return in_.Skip(sizeof(uint32_t));
    int length = 0;
    if (wire_type != kWithLength || !in_.ReadVarintSizeAsInt(&length) || length > in_.BytesUntilLimit()) return false;
    if (field == nullptr) return in_.Skip(length);
    // Each byte of a packed list can be a number.
    if (field->is_packable() && !CountItems(field, static_cast<size_t>(length))) return false;
    if (field->message_type() == nullptr) return in_.Skip(length);
    const auto [outer_limit, depth_left] = in_.IncrementRecursionDepthAndPushLimit(length);
    if (depth_left < 0 || !CountMessage(*field->message_type())) return false;
    in_.PopLimit(outer_limit);
    in_.DecrementRecursionDepth();
    return true;
  }

  bool CountItems(const FieldDescriptor* field, size_t count) {
    if (field == nullptr || !field->is_repeated() || field->is_map()) return true;
    items_ += count;
    return items_ <= kListItemsMax || Stop({.why = Unparsed::Why::kTooManyItems, .list = std::string(field->name())});
  }

  bool Stop(Unparsed problem) {
    problem_ = std::move(problem);
    return false;
  }

  grpc::ProtoBufferReader reader_;
  google::protobuf::io::CodedInputStream in_;
  size_t values_ = 0;
  size_t items_ = 0;
  Unparsed problem_;  // malformed, unless a limit was reached
};

}  // namespace

std::optional<Unparsed> CountRequest(grpc::ByteBuffer* bytes, const google::protobuf::Descriptor& type) {
  if (bytes->Length() <= kUncountedRequestBytes) return std::nullopt;
  return ValueCount(bytes).Check(type);
}

std::optional<Unparsed> ParseRequest(grpc::ByteBuffer* bytes, google::protobuf::Message* request) {
  std::optional<Unparsed> problem = CountRequest(bytes, *request->GetDescriptor());
  if (!problem && !grpc::SerializationTraits<google::protobuf::Message>::Deserialize(bytes, request).ok()) {
    problem.emplace();
  }
  bytes->Clear();
  return problem;
}

}  // namespace fila::connections
