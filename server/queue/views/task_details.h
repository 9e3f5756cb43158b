// Copies what the rows say of a task into its details. The views of waiting and of ended tasks share this.
#ifndef FILA_SERVER_QUEUE_VIEWS_TASK_DETAILS_H_
#define FILA_SERVER_QUEUE_VIEWS_TASK_DETAILS_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "fila/storage/v1/task.pb.h"
#include "server/queue/rows/attempts.h"
#include "server/queue/rows/rows.h"

namespace fila::queue {

// The limits for one page of tasks, because nothing is applied while it is read.
inline constexpr size_t kTasksReadMax = 1000;
inline constexpr size_t kContentBytesMax = 2 << 20;

// Without tasks.
storage::v1::TaskPage StartPage(const Table& table, const QueueRow& queue);

// Fills in everything but attempts, content and result.
void FillTask(const Table& table, std::string_view task_id, const TaskRow& row, storage::v1::TaskDetails* task);
enum class Attempts { kLast, kAllWithTraces };
void FillAttempts(const Table& table, TaskPlace place, Attempts which, storage::v1::TaskDetails* task);
// The last attempt of a dead letter or retry, and `failing_since_us`.
void FillFailure(const Table& table, uint32_t queue, const TaskRow& row, storage::v1::TaskDetails* task);
void FillContent(std::string_view content, storage::v1::TaskDetails* task);
// As much of the content as the query asks for.
void FillContent(std::string_view content, const storage::v1::TaskQuery& query, storage::v1::TaskDetails* task);
void FillResult(const TaskRow& row, storage::v1::TaskDetails* task);
// Why an ended task was cancelled, as far as its row says.
void FillRemoval(const TaskRow& row, storage::v1::TaskDetails* task);

bool Wants(const storage::v1::TaskQuery& query, storage::v1::TaskState state);
// Whether the query looks at headers, or returns some content.
bool NeedsContent(const storage::v1::TaskQuery& query);
bool HasHeaders(const storage::v1::TaskQuery& query, std::string_view content);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_VIEWS_TASK_DETAILS_H_
