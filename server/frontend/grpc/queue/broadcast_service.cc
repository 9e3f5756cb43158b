// fila.v1.BroadcastService. Its calls never reach the node's loop or its log.
#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "grpcpp/alarm.h"
#include "server/frontend/grpc/core/broadcast_hub.h"
#include "server/frontend/grpc/core/entry.h"
#include "server/frontend/shared/requests/bounds.h"

namespace fila::api {
namespace {

constexpr int kBroadcastsPerCallMax = 1000;
constexpr size_t kBroadcastBytesMax = size_t{1} << 20;
constexpr size_t kKeyBytesMax = 255;
constexpr int kKeyPrefixesMax = 16;

// A listener's call counts time in these ticks.
constexpr auto kListenerTick = std::chrono::seconds(1);
constexpr int kSilentTicksMax = 2;
// The hub can't drop what is being written. So a listener that does not read a large message is cut off.
constexpr int kLargeWriteTicksMax = 10;

Refusal CheckKey(const std::string& key, std::string field) {
  if (key.size() <= kKeyBytesMax) return std::nullopt;
  return BadField(std::move(field), "KEY_TOO_LONG", "can have up to 255 bytes");
}

// A node without a leader is probably cut off from most of those who publish and listen.
Refusal CheckCanBroadcast(const ApiEnv& env) {
  if (env.backend->leader().id == kNoNode) return FromCallEnd(WhyNoLeader(*env.backend));
  return std::nullopt;
}

Refusal CheckPublish(const v1::PublishRequest& request, const ApiSettings&, NoPlan*) {
  if (Refusal refusal = CheckChannelName(request.channel())) return refusal;
  if (request.messages().empty() || request.messages_size() > kBroadcastsPerCallMax) {
    return BadField("messages", "MESSAGE_COUNT_OUT_OF_RANGE", "must be 1-1,000 messages");
  }
  size_t bytes = 0;
  for (const v1::Broadcast& message : request.messages()) {
    if (Refusal refusal = CheckKey(message.key(), "messages.key")) return refusal;
    bytes += message.key().size() + message.payload().size();
  }
  if (bytes <= kBroadcastBytesMax) return std::nullopt;
  return BadField("messages", "MESSAGES_TOO_LARGE", "can have 1 MiB of keys and payloads in total");
}

Refusal CheckListen(const v1::ListenRequest& request) {
  if (Refusal refusal = CheckChannelName(request.channel())) return refusal;
  if (request.key_prefixes_size() > kKeyPrefixesMax) {
    return BadField("key_prefixes", "TOO_MANY_PREFIXES", "can be up to 16");
  }
  for (const std::string& prefix : request.key_prefixes()) {
    if (Refusal refusal = CheckKey(prefix, "key_prefixes")) return refusal;
  }
  return std::nullopt;
}

grpc::ServerUnaryReactor* Publish(const Arrival& arrival, const v1::PublishRequest& request, NoPlan&&,
                                  v1::PublishResponse* response) {
  ApiEnv& env = *arrival.env;
  if (const Refusal refusal = CheckCanBroadcast(env)) return Refuse(arrival, *refusal);
  *response = env.broadcasts->Publish(request);
  StampMetadata(arrival.context, env.backend, arrival.lamport, 0);
  grpc::ServerUnaryReactor* const call = arrival.context->DefaultReactor();
  env.relay(request, response, [call] { call->Finish(grpc::Status::OK); });
  return call;
}

// Writes one response at a time; meanwhile, new messages wait in the hub. Lives until gRPC has finished with it.
class ListenCall final : public grpc::ServerWriteReactor<grpc::ByteBuffer>,
                         public Drainable,
                         public BroadcastHub::Listener {
 public:
  static ListenCall* Start(const Arrival& arrival, const v1::ListenRequest& request) {
    const auto call = std::make_shared<ListenCall>(arrival, request.channel());
    call->self_ = call;
    call->Begin(request);
    return call.get();
  }

  ListenCall(const Arrival& arrival, std::string channel)
      : env_(arrival.env), context_(arrival.context), channel_(std::move(channel)), permit_(arrival.permit) {}

 private:
  void Begin(const v1::ListenRequest& request) {
    env_->streams.Add(this);
    const std::lock_guard lock(mutex_);
    Refusal refusal = CheckListen(request);
    if (!refusal) refusal = CheckCanBroadcast(*env_);
    if (!refusal && !env_->broadcasts->Join(self_, request)) {
      refusal = Overloaded("This node has too many listeners. Close some, or listen at another node.");
    }
    if (refusal) End(ToGrpcStatus(*refusal));
    if (ending_) return;
    Write({});
    SetAlarm();
  }

  void Wake() override {
    const std::lock_guard lock(mutex_);
    WriteWaiting();
  }

  void Tick() {
    const std::lock_guard lock(mutex_);
    if (ending_ && writing_) context_->TryCancel();  // a client that doesn't read would keep the stream open forever
    if (ending_) return;
    SetAlarm();
    ++ticks_since_write_;
    if (writing_ && large_ && ticks_since_write_ >= kLargeWriteTicksMax) return End(grpc::Status::CANCELLED);
    if (!writing_ && ticks_since_write_ >= kSilentTicksMax) Write({});
  }

  void OnWriteDone(bool ok) override {
    const std::lock_guard lock(mutex_);
    writing_ = false;
    response_.Clear();
    if (ending_) return Finish(*ending_);
    if (!ok) return End(grpc::Status::CANCELLED);
    WriteWaiting();
  }

  void OnCancel() override {
    const std::lock_guard lock(mutex_);
    End(grpc::Status::CANCELLED);
  }

  void Drain(CallEnd why) override {
    const std::lock_guard lock(mutex_);
    End(ToGrpcStatus(FromCallEnd(why)));
  }

  void Recheck() override {
    const std::lock_guard lock(mutex_);
    if (ending_) return;
    if (const Refusal refusal = permit_.Renew(env_->access, channel_)) End(ToGrpcStatus(*refusal));
  }

  void OnDone() override {
    env_->streams.Remove(this);
    HangUpIfSentAway(*env_, *context_);
    std::unique_lock lock(mutex_);
    const std::shared_ptr<ListenCall> last = std::move(self_);
    const std::unique_ptr<grpc::Alarm> alarm = std::move(alarm_);
    lock.unlock();
    env_->broadcasts->Leave(last);
  }

  // Call the rest with the lock held.
  void WriteWaiting() {
    if (writing_ || ending_) return;
    const std::vector<grpc::Slice> parts = env_->broadcasts->Take(this);
    if (!parts.empty()) Write(parts);
  }

  void Write(const std::vector<grpc::Slice>& parts) {
    response_ = grpc::ByteBuffer(parts.data(), parts.size());
    large_ = response_.Length() > 2 * BroadcastLimits().response_bytes;
    writing_ = true;
    ticks_since_write_ = 0;
    StartWrite(&response_);
  }

  void SetAlarm() {
    alarm_ = std::make_unique<grpc::Alarm>();
    alarm_->Set(std::chrono::system_clock::now() + kListenerTick, [weak = std::weak_ptr(self_)](bool due) {
      if (!due) return;
      if (const std::shared_ptr<ListenCall> call = weak.lock()) call->Tick();
    });
  }

  void End(const grpc::Status& status) {
    if (ending_) return;
    ending_ = status;
    if (!writing_) Finish(status);
  }

  ApiEnv* const env_;
  grpc::CallbackServerContext* const context_;
  const std::string channel_;

  std::mutex mutex_;
  std::shared_ptr<ListenCall> self_;
  Permit permit_;
  std::unique_ptr<grpc::Alarm> alarm_;
  grpc::ByteBuffer response_;
  std::optional<grpc::Status> ending_;  // once it is set, nothing more is written
  bool writing_ = false;
  bool large_ = false;  // `response_` is one large message
  int ticks_since_write_ = 0;
};

}  // namespace

void AddBroadcastMethods(EntryService* service) {
  service->Unary("Publish", &CheckPublish, &Publish);
  service->ServerStream<ListenCall, v1::ListenRequest, grpc::ByteBuffer>("Listen", Deadline::kIgnored);
}

}  // namespace fila::api
