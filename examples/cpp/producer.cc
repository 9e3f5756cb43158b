#include <iostream>

#include "fila/client.h"

int main() {
  fila::client::Client client;  // reads FILA_SERVERS
  const auto added = client.Enqueue("examples", "hello");
  std::cout << (added.ok() ? added->receipt.task_id() : added.status().ToString()) << '\n';
  return added.ok() ? 0 : 1;
}
