#include "server/queue/rows/row_options.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "server/common/tasks/task_option_table.h"

namespace fila::queue {
namespace {

// A row can't hold a negative duration.
void StoreOption(int64_t us, int64_t* stored) { *stored = std::max<int64_t>(us, 0); }
void StoreOption(uint32_t number, uint32_t* stored) { *stored = number; }
void StoreOption(std::string_view text, std::string* stored) { *stored = text; }

}  // namespace

void CopyOptionsToRow(const ViewOptions& task, uint32_t apply_version, RowOptions* row) {
  task_options::ForEach([&](const auto& option) {
    if (option.row == nullptr || apply_version < option.row_from_version) return;
    StoreOption(task.*option.view, &(row->*option.row));
  });
}

void CopyOptionsToView(const RowOptions& row, ViewOptions* task) {
  task_options::ForEach([&](const auto& option) {
    if (option.row != nullptr) task->*option.view = row.*option.row;
  });
}

void CopyOptionsToDetails(const RowOptions& row, storage::v1::TaskDetails* details) {
  task_options::ForEach([&](const auto& option) {
    if (option.row == nullptr || !option.details.exists()) return;
    if (task_options::IsSet(row.*option.row)) option.details.Set(row.*option.row, details);
  });
}

}  // namespace fila::queue
