// Makes gRPC 1.51 refuse a message that is too large by its first bytes, which give its length. Left to itself, gRPC
// receives all of it first, so a few callers could fill the node's memory. It has no setting for this, so the program
// wraps two functions of its HTTP/2 transport. docs/internals/decisions.md has the reasons.
#include <dlfcn.h>
#include <grpc/slice.h>

#include <cstdint>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/types/variant.h"
#include "server/frontend/shared/requests/limits.h"

// NOLINTBEGIN(readability-identifier-naming): these are gRPC's names
struct grpc_chttp2_transport;
struct grpc_chttp2_stream;
namespace grpc_core {
class SliceBuffer;
struct Pending {};
}  // namespace grpc_core

void grpc_chttp2_cancel_stream(grpc_chttp2_transport* transport, grpc_chttp2_stream* stream, absl::Status error);

namespace {

// Set by the inner function for the outer one, which has the transport and can safely end the stream.
thread_local bool message_is_too_large = false;

}  // namespace

// Takes the next message from a stream's bytes, or says how many are missing.
absl::variant<grpc_core::Pending, absl::Status> grpc_deframe_unprocessed_incoming_frames(
    grpc_chttp2_stream* stream, int64_t* missing_bytes, grpc_core::SliceBuffer* message, uint32_t* flags) {
  static const auto next = reinterpret_cast<decltype(&grpc_deframe_unprocessed_incoming_frames)>(dlsym(
      RTLD_NEXT, "_Z40grpc_deframe_unprocessed_incoming_framesP18grpc_chttp2_streamPlPN9grpc_core11SliceBufferEPj"));
  auto taken = next(stream, missing_bytes, message, flags);
  message_is_too_large = absl::holds_alternative<grpc_core::Pending>(taken) && missing_bytes != nullptr &&
                         *missing_bytes > fila::api::kMessageBytesMax;
  return taken;
}

// Adds a piece of a DATA frame to its stream. If the call is reading, this calls the function above.
absl::Status grpc_chttp2_data_parser_parse(void* parser, grpc_chttp2_transport* transport, grpc_chttp2_stream* stream,
                                           const grpc_slice& piece, int is_last) {
  static const auto next = reinterpret_cast<decltype(&grpc_chttp2_data_parser_parse)>(dlsym(
      RTLD_NEXT, "_Z29grpc_chttp2_data_parser_parsePvP21grpc_chttp2_transportP18grpc_chttp2_streamRK10grpc_slicei"));
  message_is_too_large = false;
  absl::Status parsed = next(parser, transport, stream, piece, is_last);
  if (message_is_too_large) {
    // Clients know gRPC's own error by these words, and don't retry it.
    grpc_chttp2_cancel_stream(transport, stream,
                              absl::ResourceExhaustedError(absl::StrCat("Received message larger than max (",
                                                                        fila::api::kMessageBytesMax, " bytes)")));
  }
  return parsed;
}
// NOLINTEND(readability-identifier-naming)
