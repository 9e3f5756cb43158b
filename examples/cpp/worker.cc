#include "fila/worker.h"

#include <iostream>

int main() {
  fila::client::Client client;  // reads FILA_SERVERS
  fila::client::Worker worker(client, {.queue = "examples"}, [](const fila::v1::LeasedTask& task) {
    std::cout << task.payload() << std::endl;
    return fila::client::Verdict::Done();
  });
  return worker.Run().ok() ? 0 : 1;  // until SIGTERM or Ctrl-C
}
