// How commands describe a task and its errors.
#ifndef FILA_CLIENT_CLI_QUEUES_TASK_H_
#define FILA_CLIENT_CLI_QUEUES_TASK_H_

#include <string>
#include <vector>

#include "client/cli/base/command.h"
#include "fila/v1/admin.pb.h"

namespace fila::cli {

// Such as "2026-12-24 18:30:00.000 UTC".
std::string TimeText(const google::protobuf::Timestamp& time);
// Such as "1.25s".
std::string Took(const google::protobuf::Timestamp& from, const google::protobuf::Timestamp& to);

// Why a retry or a dead letter last failed; "-" for other tasks.
std::string ErrorCell(const v1::Task& task);

// Such as "group snooze, until 2026-12-24 18:30:00.000 UTC".
std::string WaitLabel(const v1::WaitReason& reason);

// One row of a table for each reason.
std::vector<std::vector<std::string>> WaitRows(const google::protobuf::RepeatedPtrField<v1::WaitReason>& reasons);

// Rewrites a node's error about a request, so that it fits a single task. The user did not see the request: the
// position in it means nothing to them, and advice to split it doesn't help.
absl::Status DescribeForTask(const absl::Status& status, size_t payload_bytes);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_TASK_H_
