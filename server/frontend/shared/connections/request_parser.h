// Parses the message of a gRPC request, unless that would take far more memory than its bytes.
//
// Two bytes on the wire can stand for an empty task of 270 bytes, so a request of 16 MiB could take 2 GiB. That's why
// the values of a request are counted first, which allocates nothing. A request within the limits below takes at most
// about 20 MiB more than its bytes. They are far above those of any call, whose own checks give the exact errors.
#ifndef FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_REQUEST_PARSER_H_
#define FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_REQUEST_PARSER_H_

#include <cstddef>
#include <optional>
#include <string>

#include "google/protobuf/message.h"

namespace grpc {
class ByteBuffer;
}

namespace fila::connections {

// In all lists of a request together. The entries of a map are no items.
inline constexpr size_t kListItemsMax = 10'000;
// Fields at any depth, known or not. 1,000 tasks with 64 headers and all options have about 220,000.
inline constexpr size_t kRequestValuesMax = 300'000;

// Why a request was not parsed.
struct Unparsed {
  enum class Why { kMalformed, kTooManyItems, kTooManyValues };
  Why why = Why::kMalformed;
  std::string list = {};  // for kTooManyItems: the name of the field that reached the limit
};

// Only counts, so it can miss that a request is malformed. Leaves `bytes` as they are. Thread-safe.
std::optional<Unparsed> CountRequest(grpc::ByteBuffer* bytes, const google::protobuf::Descriptor& type);

// Counts, parses, and frees `bytes`. Thread-safe.
std::optional<Unparsed> ParseRequest(grpc::ByteBuffer* bytes, google::protobuf::Message* request);

}  // namespace fila::connections

#endif  // FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_REQUEST_PARSER_H_
