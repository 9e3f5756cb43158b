// The reasons and words of warnings. server/queue/rules/warnings.h decides when there is one.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_WARNINGS_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_WARNINGS_H_

#include <optional>
#include <utility>

#include "fila/storage/v1/command.pb.h"
#include "fila/v1/queue.pb.h"

namespace fila::api {

// Empty also for a kind that only a newer leader knows.
std::optional<v1::TaskWarning> WarningOf(storage::v1::WarningKind kind);
// For an open that finds its set finished, and a close that finishes one without members.
v1::TaskWarning SetHadFinished();
v1::TaskWarning SetWasEmpty();

template <typename Answer>
void FillWarning(storage::v1::WarningKind kind, Answer* answer) {
  if (std::optional<v1::TaskWarning> warning = WarningOf(kind)) *answer->mutable_warning() = *std::move(warning);
}

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_WARNINGS_H_
