// Adds a task to the queue "examples", and prints its id.
#include <iostream>

#include "client/client.h"

int main(int argc, char** argv) {
  if (argc != 3 || !fila::client::CheckAddress(argv[1]).ok()) {
    std::cerr << "usage: producer HOST:PORT TEXT\n";
    return 2;
  }
  fila::client::Client client({.servers = {argv[1]}});

  fila::v1::NewTask task;
  task.set_payload(argv[2]);
  const absl::StatusOr<fila::client::Enqueued> added = client.Enqueue("examples", task);
  if (!added.ok()) {
    const bool unknown = fila::client::OutcomeUnknown(added.status());
    std::cerr << (unknown ? "perhaps added: " : "not added: ") << added.status().message() << '\n';
    return 1;
  }
  std::cout << added->receipt.task_id() << '\n';
}
