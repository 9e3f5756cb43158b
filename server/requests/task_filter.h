// Turns a TaskFilter into a query of the task state. Pure.
#ifndef FILA_SERVER_REQUESTS_TASK_FILTER_H_
#define FILA_SERVER_REQUESTS_TASK_FILTER_H_

#include <cstdint>
#include <optional>
#include <string>

#include "fila/storage/v1/task.pb.h"
#include "fila/v1/admin.pb.h"
#include "server/requests/errors.h"

namespace fila::api {

// Which tasks a call can choose from.
enum class Among {
  kUnfinished,
  kEither,  // the history, if the filter's states say so
  kHistory,
};

// `field` is the filter's place in the request.
Refusal CopyFilter(const v1::TaskFilter& filter, const std::string& field, Among among, storage::v1::TaskQuery* query);

// Whether the filter has no condition, like one that is absent.
bool IsEmpty(const v1::TaskFilter& filter);

// For TaskFilter.cause: the kind and, if they are given, the bounds of storage::v1::CauseFilter.
std::string CauseId(uint64_t kind, std::optional<int64_t> until_us = {}, std::optional<uint64_t> before_place = {});

}  // namespace fila::api

#endif  // FILA_SERVER_REQUESTS_TASK_FILTER_H_
