// The values of a task's options. task_option_table.h declares each option, and says how it travels.
#ifndef FILA_SERVER_COMMON_TASKS_TASK_OPTIONS_H_
#define FILA_SERVER_COMMON_TASKS_TASK_OPTIONS_H_

#include <cstdint>
#include <string>
#include <string_view>

namespace fila {

// As in storage::v1::TaskToAdd. The texts are views into a command, or into the row of a task that moves.
struct ViewOptions {
  int64_t delay_us = 0;
  uint32_t priority = 0;
  int64_t ttl_us = 0;
  std::string_view group = {};
  int64_t time_limit_us = 0;
  std::string_view set = {};
  std::string_view replace_key = {};
  int64_t max_delay_us = 0;
  std::string_view traceparent = {};
  std::string_view tracestate = {};
  std::string_view webhook_id = {};
};

// The options that a task's row keeps as they were given.
struct RowOptions {
  int64_t time_limit_us = 0;  // 0: that of the queue applies
  std::string webhook_id;     // until it ends. In the row's tail
};

}  // namespace fila

#endif  // FILA_SERVER_COMMON_TASKS_TASK_OPTIONS_H_
