// Serves a stream that a peer with a lower id opened.
#ifndef FILA_SERVER_TRANSPORT_ACCEPTED_STREAM_H_
#define FILA_SERVER_TRANSPORT_ACCEPTED_STREAM_H_

#include <grpcpp/grpcpp.h>

#include <memory>

#include "fila/peer/v1/peer.pb.h"
#include "server/transport/peer_stream.h"

namespace fila::transport {

using ExchangeReactor = grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>;  // see raw_call.h

// Returns the reactor of an Exchange call that runs `stream`.
ExchangeReactor* AcceptStream(grpc::CallbackServerContext* context, std::shared_ptr<PeerStream> stream);
// Returns the reactor of a call that is refused without reading it.
ExchangeReactor* RefuseStream(const grpc::Status& status);

}  // namespace fila::transport

#endif  // FILA_SERVER_TRANSPORT_ACCEPTED_STREAM_H_
