#include "server/filad/logging.h"

#include <unistd.h>

#include <iomanip>
#include <ostream>
#include <string_view>

#include "common/base/library_log.h"
#include "common/base/private_stream.h"
#include "common/text/quoted.h"
#include "server/common/log.h"

namespace fila {
namespace {

void WritePrefix(std::ostream& out, const google::LogMessageTime& time, const char* severity) {
  out << std::setfill('0') << 1900 + time.year() << '-' << std::setw(2) << 1 + time.month() << '-' << std::setw(2)
      << time.day() << 'T' << std::setw(2) << time.hour() << ':' << std::setw(2) << time.min() << ':' << std::setw(2)
      << time.sec() << '.' << std::setw(6) << time.usec() << "Z " << severity;
}

// At most one a second of each: anyone who connects can cause them, with a string that is not UTF-8 for example.
void LogLibraryError(Library library, std::string_view message) {
  // Expected, because nodes call each other by a fixed name that is in no certificate.
  if (message.find("No match found for server name") != std::string_view::npos) return;
  if (library == Library::kGrpc) {
    LOG_EVERY_T(WARNING, 1) << "grpc_error reason=" << Quoted({message.data(), message.size()});
  } else {
    LOG_EVERY_T(WARNING, 1) << "protobuf_error reason=" << Quoted({message.data(), message.size()});
  }
}

}  // namespace

void StartLogging(const char* program) {
  MakeStreamPrivate(STDERR_FILENO);  // the log names tasks, groups and callers
  FLAGS_logtostderr = true;
  FLAGS_log_utc_time = true;
#if __has_include(<glog/flags.h>)  // glog 0.7
  google::InitGoogleLogging(program);
  google::InstallPrefixFormatter([](std::ostream& out, const google::LogMessage& message, void*) {
    WritePrefix(out, message.time(), google::GetLogSeverityName(message.severity()));
  });
#else
  google::InitGoogleLogging(program, [](std::ostream& out, const google::LogMessageInfo& message, void*) {
    WritePrefix(out, message.time, message.severity);
  });
#endif
  DivertLibraryLogs(LogLibraryError);
}

}  // namespace fila
