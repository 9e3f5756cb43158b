// Calls any public method by its descriptor, over gRPC or through the HTTP API. Nothing here retries.
#ifndef FILA_TESTS_CHAOS_MIX_WIRE_H_
#define FILA_TESTS_CHAOS_MIX_WIRE_H_

#include <memory>
#include <string>

#include "absl/time/time.h"
#include "google/protobuf/descriptor.h"
#include "tests/chaos/mix/reply.h"

namespace grpc {
class Channel;
}  // namespace grpc

namespace fila::chaos {

using google::protobuf::MethodDescriptor;

enum class Transport { kGrpc, kHttp };
inline const char* NameOf(Transport transport) { return transport == Transport::kGrpc ? "gRPC" : "HTTP"; }

// How clients reach a node.
struct Endpoint {
  std::shared_ptr<grpc::Channel> channel;
  std::string host;
  int http_port = 0;
  int port = 0;
};

// One gRPC call of any kind. Each function blocks, at most until the deadline. Not thread-safe.
class GrpcCall {
 public:
  GrpcCall(const Endpoint& node, const MethodDescriptor& method, absl::Duration deadline);
  // Cancels the call if it is still open.
  ~GrpcCall();
  GrpcCall(const GrpcCall&) = delete;
  GrpcCall& operator=(const GrpcCall&) = delete;

  // If this fails, Read and Finish say so.
  void Write(const Message& request);
  // Adds the next response to `reply`. Returns false at the end of the stream.
  bool Read(Reply* reply);
  // Closes this side, and adds the remaining responses and the status.
  void Finish(Reply* reply);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

bool HasRoute(const MethodDescriptor& method);

// Sends one request and reads all responses. With Transport::kHttp, the method must have a route.
Reply Exchange(const Endpoint& node, Transport transport, const MethodDescriptor& method, const Message& request,
               absl::Duration deadline);

}  // namespace fila::chaos

#endif  // FILA_TESTS_CHAOS_MIX_WIRE_H_
