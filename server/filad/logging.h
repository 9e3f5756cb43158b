// The programs' log. It goes to stderr, one line `event key=value …` per event, with UTC times in microseconds.
#ifndef FILA_SERVER_FILAD_LOGGING_H_
#define FILA_SERVER_FILAD_LOGGING_H_

namespace fila {

// Sets up glog, and sends the errors of gRPC and protobuf to it. Call it once, before starting any thread.
void StartLogging(const char* program);

}  // namespace fila

#endif  // FILA_SERVER_FILAD_LOGGING_H_
