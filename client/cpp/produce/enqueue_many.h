// Adds a list of any length.
#ifndef FILA_CLIENT_CPP_PRODUCE_ENQUEUE_MANY_H_
#define FILA_CLIENT_CPP_PRODUCE_ENQUEUE_MANY_H_

#include <string_view>
#include <vector>

#include "client/cpp/produce/enqueue_pipeline.h"
#include "fila/types.h"

namespace fila::client {

// See Client::EnqueueMany. Blocks.
ManyEnqueued EnqueueAll(EnqueuePipeline& pipeline, std::string_view queue, std::vector<v1::NewTask> tasks);

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_PRODUCE_ENQUEUE_MANY_H_
