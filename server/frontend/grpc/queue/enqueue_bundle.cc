#include "server/frontend/grpc/queue/enqueue_bundle.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "google/protobuf/io/coded_stream.h"
#include "server/frontend/shared/requests/enqueue_plan.h"

namespace fila::api {
namespace {

// A command of this size is worth its cost.
constexpr size_t kBundleBytesMax = 64 << 10;
// Waiting for fewer tasks saves too little.
constexpr uint64_t kMissingTasksMin = 8;

// The fields of the EnqueueCommand in a serialized Command.
struct Fields {
  std::string_view before;
  std::string_view tasks;
  std::string_view after;
};

// The queue and then the tasks come first, and each of these has a length.
Fields FieldsOf(std::string_view command) {
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(command.data()),
                                            static_cast<int>(command.size()));
  const auto skip = [&](int field, bool with_content) {
    int length = 0;
    while (in.ExpectTag(static_cast<uint32_t>(field << 3 | 2)) && in.ReadVarintSizeAsInt(&length) && with_content) {
      in.Skip(length);
    }
    return static_cast<size_t>(in.CurrentPosition());
  };
  const size_t body = skip(storage::v1::Command::kEnqueueFieldNumber, /*with_content=*/false);
  const size_t tasks = skip(storage::v1::EnqueueCommand::kQueueFieldNumber, /*with_content=*/true);
  const size_t rest = skip(storage::v1::EnqueueCommand::kTasksFieldNumber, /*with_content=*/true);
  return {command.substr(body, tasks - body), command.substr(tasks, rest - tasks), command.substr(rest)};
}

}  // namespace

bool EnqueueBundle::Fits(const Message& message) const {
  if (empty()) return true;
  return message.number == first_.number + messages_ && message.queue == first_.queue &&
         first_.tasks + message.tasks <= kTasksPerRequestMax &&
         first_.command.size() + more_.size() + message.command.size() <= kBundleBytesMax;
}

void EnqueueBundle::Add(Message message, Time now) {
  active_at_ = now;
  missing_ -= std::min<uint64_t>(missing_, message.tasks);
  if (messages_++ == 0) {
    first_ = std::move(message);
    due_ = missing_ >= kMissingTasksMin ? now + kBundleWait : now;
    return;
  }
  first_.tasks += message.tasks;
  more_ += FieldsOf(message.command).tasks;
}

// A command for several queues has another form, and is a bundle already.
bool EnqueueBundle::Waits(Time now) const {
  return !empty() && missing_ > 0 && now < due() && first_.queue != kOwnQueues &&
         first_.command.size() + more_.size() < kBundleBytesMax / 2;
}

// Besides their tasks, the commands differ only in the random `call`.
EnqueueBundle::Taken EnqueueBundle::Take() {
  Taken taken{.first = first_.number, .messages = std::exchange(messages_, 0), .command = std::move(first_.command)};
  if (taken.messages == 1) return taken;
  const Fields first = FieldsOf(taken.command);
  const size_t length = first.before.size() + first.tasks.size() + more_.size() + first.after.size();
  uint8_t start[11] = {static_cast<uint8_t>(taken.command.front())};
  uint8_t* const end = google::protobuf::io::CodedOutputStream::WriteVarint64ToArray(length, start + 1);
  taken.command = std::string(start, end).append(first.before).append(first.tasks).append(more_).append(first.after);
  more_.clear();
  return taken;
}

// Tasks that are still missing after a silence won't come.
void EnqueueBundle::OnConfirmed(uint64_t tasks, Time now) {
  missing_ = tasks + (now - std::exchange(active_at_, now) < kBundleWait ? missing_ : 0);
}

}  // namespace fila::api
