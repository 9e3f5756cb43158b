#include "common/base/library_log.h"

#include <string>

#include "google/protobuf/stubs/common.h"
#include "grpc/support/log.h"
#include "grpcpp/version_info.h"

#define FILA_GRPC_HAS_LOG_HOOK (GRPC_CPP_VERSION_MAJOR == 1 && GRPC_CPP_VERSION_MINOR < 65)
#define FILA_PROTOBUF_HAS_LOG_HOOK (GOOGLE_PROTOBUF_VERSION < 4022000)

#if FILA_PROTOBUF_HAS_LOG_HOOK
#include "google/protobuf/stubs/logging.h"
#endif
#if !FILA_GRPC_HAS_LOG_HOOK || !FILA_PROTOBUF_HAS_LOG_HOOK
#include "absl/log/globals.h"
#include "absl/log/initialize.h"
#include "absl/log/log_sink.h"
#include "absl/log/log_sink_registry.h"
#include "absl/strings/match.h"
#endif

namespace fila {
namespace {

LibraryErrorHandler error_handler = nullptr;

#if !FILA_GRPC_HAS_LOG_HOOK || !FILA_PROTOBUF_HAS_LOG_HOOK
class ErrorSink final : public absl::LogSink {
 public:
  void Send(const absl::LogEntry& entry) override {
    if (entry.log_severity() != absl::LogSeverity::kError) return;
    const bool protobuf = absl::StrContains(entry.source_filename(), "google/protobuf/");
    error_handler(protobuf ? Library::kProtobuf : Library::kGrpc, entry.text_message());
  }
};
#endif

}  // namespace

void DivertLibraryLogs(LibraryErrorHandler handler) {
  error_handler = handler;
#if FILA_GRPC_HAS_LOG_HOOK
  gpr_set_log_function([](gpr_log_func_args* args) { error_handler(Library::kGrpc, args->message); });
  gpr_set_log_verbosity(GPR_LOG_SEVERITY_ERROR);
#endif
#if FILA_PROTOBUF_HAS_LOG_HOOK
  google::protobuf::SetLogHandler([](google::protobuf::LogLevel, const char*, int, const std::string& message) {
    error_handler(Library::kProtobuf, message);
  });
#endif
#if !FILA_GRPC_HAS_LOG_HOOK || !FILA_PROTOBUF_HAS_LOG_HOOK
  absl::InitializeLog();
  absl::SetStderrThreshold(absl::LogSeverityAtLeast::kFatal);  // the last words before an abort must not be dropped
  static auto* const sink = new ErrorSink();                   // never destroyed: threads log until the very end
  absl::AddLogSink(sink);
#endif
}

}  // namespace fila
