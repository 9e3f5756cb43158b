#include "server/transport/accepted_stream.h"

#include <utility>

#include "server/transport/raw_call.h"

namespace fila::transport {
namespace {

using peer::v1::Envelope;
using peer::v1::ExchangeRequest;
using peer::v1::ExchangeResponse;

class AcceptedStream final : public ExchangeReactor, public Wire {
 public:
  AcceptedStream(grpc::CallbackServerContext* context, std::shared_ptr<PeerStream> stream)
      : context_(context), stream_(std::move(stream)) {
    // Answer at once for probes, which send nothing and only wait for this.
    StartSendInitialMetadata();
    stream_->Start(this);
  }

  void Read() override { StartRead(&in_bytes_); }

  void Write(Envelope envelope, Flush flush) override {
    *out_.mutable_envelope() = std::move(envelope);
    out_bytes_ = BytesOf(out_);
    grpc::WriteOptions options;
    if (flush == Flush::kMoreFollows) options.set_buffer_hint();
    StartWrite(&out_bytes_, options);
  }

  Certificate PeerCertificate() override { return Certificate(security::CertificateOf(*context_->auth_context())); }
  void Cancel() override { context_->TryCancel(); }
  void End(const grpc::Status& status) override { Finish(status); }

  void OnReadDone(bool ok) override {
    if (!ok || !Parse()) return stream_->OnReadEnded();
    stream_->OnRead(std::move(*in_.mutable_envelope()));
  }

  void OnWriteDone(bool ok) override { stream_->OnWritten(ok ? grpc::Status::OK : grpc::Status::CANCELLED); }

  void OnDone() override {
    const std::shared_ptr<PeerStream> stream = std::move(stream_);
    stream->Detach();
    delete this;
    stream->OnDone(grpc::Status::OK);
  }

 private:
  ~AcceptedStream() override = default;

  // Only a peer gets past its first message, and a peer's lists can be long.
  bool Parse() {
    if (std::exchange(greeted_, true))
      return grpc::SerializationTraits<ExchangeRequest>::Deserialize(&in_bytes_, &in_).ok();
    return !connections::ParseRequest(&in_bytes_, &in_);
  }

  grpc::CallbackServerContext* const context_;
  std::shared_ptr<PeerStream> stream_;
  bool greeted_ = false;
  grpc::ByteBuffer in_bytes_;
  ExchangeRequest in_;
  ExchangeResponse out_;
  grpc::ByteBuffer out_bytes_;
};

class RefusedStream final : public ExchangeReactor {
 public:
  explicit RefusedStream(const grpc::Status& status) { Finish(status); }
  void OnDone() override { delete this; }

 private:
  ~RefusedStream() override = default;
};

}  // namespace

ExchangeReactor* AcceptStream(grpc::CallbackServerContext* context, std::shared_ptr<PeerStream> stream) {
  return new AcceptedStream(context, std::move(stream));
}

ExchangeReactor* RefuseStream(const grpc::Status& status) { return new RefusedStream(status); }

}  // namespace fila::transport
