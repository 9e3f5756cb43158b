#include "tests/chaos/members/load.h"

#include <gtest/gtest.h>

#include <iostream>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "tests/chaos/options.h"

namespace fila::chaos {
namespace {

constexpr char kQueue[] = "application";
constexpr absl::Duration kBetweenTasks = absl::Milliseconds(10);

// Enqueues, reads, leases and acknowledges one task. The queue has no other.
absl::Status PassTask(client::Client* client, const std::string& id) {
  v1::NewTask task;
  task.set_task_id(id);
  if (const auto added = client->Enqueue(kQueue, std::move(task)); !added.ok()) return added.status();

  v1::GetTaskRequest get;
  get.set_queue(kQueue);
  get.set_task_id(id);
  if (const auto found = client->GetTask(std::move(get)); !found.ok()) return found.status();

  const auto taken = client->Dequeue(testing::Ask(kQueue, 2, absl::ZeroDuration(), absl::Hours(1)));
  if (!taken.ok()) return taken.status();
  if (taken->tasks_size() != 1 || taken->tasks(0).task_id() != id) {
    return absl::DataLossError("the dequeue returned: " + taken->ShortDebugString());
  }

  v1::AckRequest ack;
  ack.set_queue(kQueue);
  v1::LeaseRef& lease = *ack.add_leases();
  lease.set_task_id(id);
  lease.set_lease_token(taken->tasks(0).lease_token());
  const auto acked = client->Ack(std::move(ack));
  if (!acked.ok()) return acked.status();
  const v1::AckStatus status = acked->results(0).status();
  if (status == v1::ACK_STATUS_OK || status == v1::ACK_STATUS_ALREADY_DONE) return absl::OkStatus();
  return absl::DataLossError("the ack returned: " + acked->ShortDebugString());
}

}  // namespace

Load::Load(const testing::Cluster& cluster, NodeFilter running)
    : cluster_(cluster),
      running_(std::move(running)),
      clients_(cluster, &ledger_, options().seed, running_),
      probe_(cluster, &ledger_),
      application_([this](const std::stop_token& stop) { RunApplication(stop); }) {}

void Load::RunApplication(const std::stop_token& stop) {
  client::Client client({.servers = absl::StrSplit(cluster_.addresses(), ',')});
  while (Pause(stop, kBetweenTasks)) {
    const std::string id = absl::StrCat("task-", ++begun_);
    const absl::Status status = PassTask(&client, id);
    if (!status.ok()) return ledger_.Report({"no call of the library fails", id + ": " + status.ToString()});
    ++finished_;
  }
}

bool Load::IsServed() {
  const int before = begun_;
  const absl::Time start = Now();
  return testing::WaitUntil(testing::kPatience, [&] { return finished_ > before && silence().last_heard() > start; });
}

void Load::Check() {
  application_ = std::jthread();
  EXPECT_EQ(probe_.failures(), 0) << "enqueues of the library have failed";
  probe_.Stop();
  clients_.Stop();
  const bool drained = DrainAll(cluster_, &ledger_, running_);
  EXPECT_TRUE(drained) << "the queues do not become empty";
  ledger_.Close(drained ? Drain::kCompleted : Drain::kNotDone);
  std::cout << ledger_.Summary() << finished_ << " tasks of the application\n";
  for (const auto& [promise, times] : ledger_.broken()) ADD_FAILURE() << "broken " << times << " times: " << promise;
}

}  // namespace fila::chaos
