// Parses enqueues, the most frequent commands, and the batch around them, without copying. Leaves every encoding that
// protobuf's own serialiser would not produce to protobuf, so that both always agree.
//
// A task's options follow from server/common/tasks/task_option_table.h. Any other new field of EnqueueCommand or
// TaskToAdd must be added to three places here: the view, ReadEnqueue and ViewEnqueue.
#ifndef FILA_SERVER_QUEUE_ROWS_ENQUEUE_PARSER_H_
#define FILA_SERVER_QUEUE_ROWS_ENQUEUE_PARSER_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "fila/storage/v1/command.pb.h"
#include "server/common/tasks/task_options.h"

namespace fila::queue {

struct TaskRow;

struct HeaderView {
  std::string_view name;
  std::string_view value;
};

// A storage::v1::TaskToAdd. It has `headers_size` of the command's headers, starting at `headers_from`.
struct TaskToAddView : ViewOptions {
  std::string_view task_id;
  std::string_view payload;
  size_t headers_from = 0;
  size_t headers_size = 0;
  uint32_t request = 0;
  // Not fields of commands:
  bool deferred = false;              // as in fila.v1.LeasedTask, even without a delay
  const TaskRow* redriven = nullptr;  // what it was in another queue
};

// A storage::v1::EnqueueCommand, as views into its bytes. Can be reused; both functions that fill it reset it first.
struct EnqueueView {
  std::string_view queue;
  std::vector<TaskToAddView> tasks;
  std::vector<HeaderView> headers;
  bool atomic = false;
  int64_t dedup_window_us = 0;
  uint32_t max_attempts = 0;
  uint32_t call = 0;
  std::string_view run_of = {};
  bool temporary = false;
};

// Parses the frame of a storage::v1::Batch. If it returns false, use protobuf.
bool ReadBatch(std::string_view body, uint32_t* apply_version, std::vector<std::string_view>* commands);

// Parses a storage::v1::Command that is an enqueue. If it returns false, it is another kind of command, or needs
// protobuf.
bool ReadEnqueue(std::string_view command, EnqueueView* view);
// The same view of a command that protobuf has parsed.
void ViewEnqueue(const storage::v1::EnqueueCommand& command, EnqueueView* view);

// Tasks without a delay, for one queue.
struct NewTasks {
  uint64_t count = 0;
  // The shortest that a task asks for.
  int64_t time_limit_us = INT64_MAX;
  int64_t ttl_us = INT64_MAX;

  void Add(const NewTasks& more);
};

// Reports what a storage::v1::Command brings to which queue. Covers enqueues and the next tasks of an ack. Checks
// nothing, so the numbers are only good for a guess.
void FindNewTasks(std::string_view command, absl::FunctionRef<void(std::string_view, const NewTasks&)> report);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_ENQUEUE_PARSER_H_
