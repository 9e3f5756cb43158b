// gRPC shuts down with its last connection. If a write ever had to wait for a full link, that takes up to 10 s, and a
// command that has done its work would seem to hang. So the program keeps gRPC running, and ends without destructors.
#ifndef FILA_CLIENT_CLI_BASE_GRPC_LIFETIME_H_
#define FILA_CLIENT_CLI_BASE_GRPC_LIFETIME_H_

namespace fila::cli {

// Keeps gRPC running until EndGrpc. Thread-safe, and can be repeated.
void KeepGrpc();
// For tests, whose process ends in the usual way.
void EndGrpc();

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_GRPC_LIFETIME_H_
