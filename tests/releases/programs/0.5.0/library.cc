// A program written against what release 2a00ce77 added to the C++ library. Frozen: never edit it.
#include <cstdlib>
#include <future>
#include <stdexcept>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "client/client.h"
#include "client/worker.h"

int main() {  // NOLINT(bugprone-exception-escape)
  namespace client = fila::client;
  const char* const listed = std::getenv("FILA_SERVERS");  // NOLINT(concurrency-mt-unsafe)
  std::promise<std::string> logged;
  client::Client cluster(
      {.servers = absl::StrSplit(listed, ','), .log = [&](const std::string& line) { logged.set_value(line); }});
  fila::v1::EnqueueBatchRequest batch;
  batch.set_queue("cc");
  batch.add_tasks();
  fila::v1::NewTask& late = *batch.add_tasks();
  late.mutable_delay()->set_seconds(7200);
  late.mutable_ttl()->set_seconds(3600);
  if (!cluster.EnqueueBatch(batch).ok() || logged.get_future().get().find("EXPIRES_BEFORE_DUE") == std::string::npos) {
    throw std::runtime_error("the warning is not logged");
  }

  std::vector<bool> last;
  const auto handle = [&](const fila::v1::LeasedTask& task) -> client::Verdict {
    last.push_back(task.last_attempt());
    return {.kind = client::Verdict::Kind::kNack, .delay = client::kAutomaticDelay};
  };
  client::Worker worker(cluster, {.queue = "cc", .lease_duration = absl::ZeroDuration(), .tasks_max = 2}, handle, {});
  if (!worker.Wait().ok() || last != std::vector{false, true}) throw std::runtime_error("the attempts are wrong");
}
