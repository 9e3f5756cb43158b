// Marks a handler that returns Done only for finished work, even after it was asked to stop. Its worker sends that ack
// however late it is. `fila work` has such a handler: it goes by an exit code or an HTTP status.
#ifndef FILA_CLIENT_CPP_WORK_SURE_HANDLER_H_
#define FILA_CLIENT_CPP_WORK_SURE_HANDLER_H_

#include <stop_token>

#include "fila/worker.h"

namespace fila::client {

struct SureHandler {
  Verdict operator()(const v1::LeasedTask& task, const std::stop_token& stop) const { return handle(task, stop); }

  Worker::StoppableHandler handle;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_WORK_SURE_HANDLER_H_
