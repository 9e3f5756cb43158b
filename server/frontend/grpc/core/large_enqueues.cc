#include "server/frontend/grpc/core/large_enqueues.h"

#include <algorithm>
#include <utility>

namespace fila::api {
namespace {

constexpr size_t kExpectedBytesMin = size_t{1} << 20;
// gRPC does not say when a connection ends, so a hint is forgotten after this long without a call.
constexpr auto kHintLifetime = std::chrono::minutes(1);
// For this long after a large request, new streams are expected to bring more.
constexpr auto kBusyTime = std::chrono::seconds(2);

}  // namespace

LargeEnqueues::LargeEnqueues(const LargeEnqueueLimits& limits)
    : limits_(limits),
      waiting_("fila:uploads", limits.waiting),
      unknown_("fila:unknown", limits.unknown),
      turns_("fila:large", {.bytes = kRunningEnqueueBytesMax}) {}

void LargeEnqueues::Stop() {
  waiting_.Stop();
  unknown_.Stop();
  turns_.Stop();
}

std::shared_ptr<LargeEnqueues::Connection> LargeEnqueues::ConnectionOf(const std::string& peer) {
  const Clock::time_point now = Clock::now();
  if (now >= next_sweep_) {
    next_sweep_ = now + kHintLifetime;
    std::erase_if(connections_, [now](const auto& one) {
      return one.second.use_count() == 1 && now - one.second->used > kHintLifetime;
    });
  }
  std::shared_ptr<Connection>& connection = connections_[peer];
  if (connection == nullptr) connection = std::make_shared<Connection>();
  connection->used = now;
  return connection;
}

void LargeEnqueues::Admit(const std::string& peer, Kind kind, absl::Duration remaining, Read read) {
  if (peer.empty()) return read({});
  std::unique_lock lock(mutex_);
  // The other half of the time is for the upload and the turn.
  Caller caller{.upload = {.connection = ConnectionOf(peer), .kind = kind},
                .patience = std::min(remaining / 2, limits_.waiting_patience),
                .read = std::move(read)};
  Route(std::move(caller), std::move(lock));
}

LargeEnqueues::Upload LargeEnqueues::Unasked(const std::string& peer) {
  const std::lock_guard lock(mutex_);
  return {.connection = ConnectionOf(peer), .kind = Kind::kStream};
}

void LargeEnqueues::Route(Caller caller, std::unique_lock<std::mutex> lock) {
  Connection& connection = *caller.upload.connection;
  const size_t last_bytes = connection.last_bytes;
  const bool unary = caller.upload.kind == Kind::kUnary;
  if (last_bytes <= kLargeEnqueueBytes && unary) {
    if (connection.reads == kReadsPerConnectionMax) return connection.held.push_back(std::move(caller));
    ++connection.reads;
    caller.upload.counted = true;
  }
  const bool unknown = last_bytes == 0 && (unary || Clock::now() < busy_until_);
  lock.unlock();
  if (last_bytes > kLargeEnqueueBytes) return AwaitRoom(caller, std::max(last_bytes, kExpectedBytesMin));
  unknown ? ReadUnknown(std::move(caller)) : caller.read(std::move(caller.upload));
}

void LargeEnqueues::AwaitRoom(const Caller& caller, size_t bytes) {
  auto go = [this, caller = caller, bytes](connections::Share room) mutable {
    if (room == nullptr) return ReadUnknown(std::move(caller));
    room->LapseWhenTooSlow();
    caller.upload.room = std::move(room);
    caller.upload.reserved_bytes = bytes;
    caller.read(std::move(caller.upload));
  };
  if (!waiting_.Await(bytes, go, caller.patience)) go(nullptr);
}

void LargeEnqueues::ReadUnknown(Caller caller) {
  const absl::Duration patience = std::min(caller.patience / 2, limits_.unknown_patience);
  auto go = [caller = std::move(caller)](connections::Share room) mutable {
    if (room != nullptr) room->LapseWhenTooSlow();
    caller.upload.room = std::move(room);
    caller.read(std::move(caller.upload));
  };
  if (connections::Share room = unknown_.TryTake(kExpectedBytesMin)) return go(std::move(room));
  if (!unknown_.Await(kExpectedBytesMin, go, patience)) go(nullptr);
}

connections::Share LargeEnqueues::Arrived(Upload upload, size_t bytes) {
  const bool large = bytes > kLargeEnqueueBytes;
  connections::Share room;
  if (large) {
    const bool expected =
        upload.connection == nullptr || (bytes <= 2 * upload.reserved_bytes && !upload.room->lapsed());
    // The HTTP server has counted the requests of this process.
    room = expected ? waiting_.Take(upload.connection == nullptr ? 0 : bytes) : waiting_.TryTake(bytes);
  }
  upload.room.reset();
  if (upload.connection == nullptr) return room;
  Connection& connection = *upload.connection;
  std::unique_lock lock(mutex_);
  if (bytes > 0) connection.last_bytes = bytes;
  if (large) busy_until_ = Clock::now() + kBusyTime;
  if (upload.counted) --connection.reads;
  while (!connection.held.empty() && connection.reads < kReadsPerConnectionMax) {
    Caller next = std::move(connection.held.front());
    connection.held.pop_front();
    Route(std::move(next), std::move(lock));
    lock = std::unique_lock(mutex_);
  }
  return room;
}

void LargeEnqueues::AwaitTurn(size_t bytes, absl::Duration remaining,
                              const std::function<void(connections::Share)>& go) {
  if (!turns_.Await(bytes, go, std::min(remaining, limits_.turn_patience))) go(nullptr);
}

}  // namespace fila::api
