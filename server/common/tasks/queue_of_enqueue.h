// Finds the queue of a serialised enqueue without parsing its tasks. The enqueues of one queue must keep their order.
#ifndef FILA_SERVER_COMMON_TASKS_QUEUE_OF_ENQUEUE_H_
#define FILA_SERVER_COMMON_TASKS_QUEUE_OF_ENQUEUE_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "fila/storage/v1/command.pb.h"
#include "google/protobuf/io/coded_stream.h"

namespace fila {

// Takes a storage::v1::Command. Empty if that is no enqueue.
inline std::string_view QueueOfEnqueue(std::string_view command) {
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(command.data()),
                                            static_cast<int>(command.size()));
  static_assert(storage::v1::Command::kEnqueueFieldNumber == 1 && storage::v1::EnqueueCommand::kQueueFieldNumber == 1);
  constexpr uint32_t kFirstField = 1 << 3 | 2;
  uint32_t size = 0;
  const bool found =
      in.ReadTag() == kFirstField && in.ReadVarint32(&size) && in.ReadTag() == kFirstField && in.ReadVarint32(&size);
  return found ? command.substr(static_cast<size_t>(in.CurrentPosition()), size) : std::string_view();
}

}  // namespace fila

#endif  // FILA_SERVER_COMMON_TASKS_QUEUE_OF_ENQUEUE_H_
