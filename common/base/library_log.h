// Takes over the logs of gRPC and Protocol Buffers, which would write to stderr in formats of their own. Older versions
// have a hook each; newer ones log through Abseil.
#ifndef FILA_COMMON_BASE_LIBRARY_LOG_H_
#define FILA_COMMON_BASE_LIBRARY_LOG_H_

#include <cstdint>
#include <string_view>

namespace fila {

enum class Library : uint8_t { kGrpc, kProtobuf };

// Called on any thread.
using LibraryErrorHandler = void (*)(Library library, std::string_view message);

// Passes the libraries' errors to `handler`, and drops their chatter. Call it once, before starting any thread.
void DivertLibraryLogs(LibraryErrorHandler handler);

}  // namespace fila

#endif  // FILA_COMMON_BASE_LIBRARY_LOG_H_
