// Logs the warnings in the nodes' answers, each reason once.
#ifndef FILA_CLIENT_CPP_BASE_WARNING_LOG_H_
#define FILA_CLIENT_CPP_BASE_WARNING_LOG_H_

#include <functional>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "fila/v1/queue.pb.h"
#include "fila/v1/schedule.pb.h"
#include "fila/v1/set.pb.h"

namespace fila::client {

// Passes a line to the user's `log`, or writes it to stderr if that is null. Escapes what would break the line.
void WriteLog(const std::function<void(const std::string&)>& log, std::string_view text);

// Thread-safe. It calls the user's function, so don't hold a lock when you use it.
class WarningLog {
 public:
  // See Options::log.
  explicit WarningLog(std::function<void(const std::string&)> log) : log_(std::move(log)) {}

  void Read(const v1::Receipt& receipt) {
    if (receipt.has_warning()) Write("task", receipt.task_id(), receipt.warning());
  }

  // For any call with one response.
  template <typename Request, typename Response>
  void Read(const Request& request, const Response& response) {
    if constexpr (std::is_same_v<Response, v1::EnqueueBatchResponse>) {
      for (const v1::EnqueueResult& result : response.results()) Read(result.receipt());
    } else if constexpr (std::is_same_v<Response, v1::CompleteAndEnqueueResponse>) {
      for (const v1::Receipt& receipt : response.receipts()) Read(receipt);
    } else if constexpr (std::is_same_v<Response, v1::RunScheduleResponse>) {
      Read(response.receipt());
    } else if constexpr (std::is_same_v<Response, v1::CreateScheduleResponse>) {
      if (response.has_warning()) Write("schedule", request.schedule().name(), response.warning());
    } else if constexpr (std::is_same_v<Response, v1::OpenSetResponse> ||
                         std::is_same_v<Response, v1::CloseSetResponse>) {
      if (response.has_warning()) Write("set", request.name(), response.warning());
    }
  }

 private:
  void Write(const char* kind, const std::string& name, const v1::TaskWarning& warning);

  const std::function<void(const std::string&)> log_;
  std::mutex mutex_;
  std::set<std::string> reasons_;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_BASE_WARNING_LOG_H_
