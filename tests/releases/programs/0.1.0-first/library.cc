// A program written against the C++ library of release ffd9fe8. Frozen: never edit it.
#include <grpcpp/client_context.h>

#include <cstdlib>
#include <future>
#include <iostream>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "client/client.h"
#include "client/event_reader.h"
#include "client/worker.h"

#define NEED(condition) Need(condition, #condition, __LINE__)

namespace {

namespace v1 = fila::v1;
using namespace fila::client;
using Ids = std::vector<std::string>;

void Need(bool holds, const char* what, int line) {
  if (holds) return;
  std::cerr << "library.cc:" << line << ": not true: " << what << std::endl;
  std::_Exit(1);
}

void Put(Client& client, const std::string& queue, const Ids& ids) {
  for (const std::string& id : ids) {
    v1::NewTask task;
    task.set_task_id(id);
    task.set_payload("for " + id);
    const absl::StatusOr<Enqueued> put = client.Enqueue(queue, task);
    NEED(put.ok() && put->receipt.task_id() == id && !put->receipt.duplicate() && put->lamport > 0);
  }
}

void LeaseByHand(Client& client) {
  Put(client, "cc-hand", {"a"});
  v1::DequeueRequest dequeue;
  dequeue.set_queue("cc-hand");
  const v1::LeasedTask task = client.Dequeue(dequeue).value().tasks().at(0);
  NEED(task.payload() == "for a" && task.attempt() == 1);
  v1::ExtendLeaseRequest extend;
  extend.set_queue("cc-hand");
  extend.mutable_lease_duration()->set_seconds(3600);
  v1::LeaseRef* lease = extend.add_leases();
  lease->set_task_id("a");
  lease->set_lease_token(task.lease_token());
  std::promise<v1::ExtendLeaseResult> extended;
  client.ExtendLeaseAsync(extend, [&](absl::StatusOr<v1::ExtendLeaseResponse> response) {
    extended.set_value(response.value().results().at(0));
  });
  NEED(extended.get_future().get().lease_deadline().seconds() > task.lease_deadline().seconds() + 3000);
  std::promise<v1::AckStatus> acked;
  client.AckAsync("cc-hand", *lease, [&](absl::StatusOr<v1::AckStatus> status) { acked.set_value(status.value()); });
  const v1::AckStatus status = acked.get_future().get();
  NEED(status == v1::ACK_STATUS_OK || status == v1::ACK_STATUS_ALREADY_DONE);
}

void FailAndRedrive(Client& client) {
  Put(client, "cc-dead", {"a", "b", "c"});
  int settled = 0;
  const Worker::Settled count = [&](const v1::LeasedTask&, const Verdict& verdict, const auto& status) {
    NEED(status.ok() && status.status().ok() && *status == status.value());
    settled += verdict.kind == Verdict::Kind::kNack;
  };
  Worker worker(
      client,
      {.queue = "cc-dead", .worker_id = "w", .parallelism = 2, .lease_duration = absl::Hours(1), .tasks_max = 6},
      [](const v1::LeasedTask&) {
        return Verdict{Verdict::Kind::kNack, "broken", absl::ZeroDuration()};
      },
      [&](const v1::LeasedTask& task, const Verdict& verdict, const absl::StatusOr<v1::AckStatus>& status) {
        count(task, verdict, status);
      });
  NEED(worker.Wait().ok() && worker.handled() == 6 && settled == 6);

  v1::ListTasksRequest list;
  list.set_queue("cc-dead");
  list.set_state(v1::TASK_STATE_DEAD);
  list.set_page_size(2);
  std::vector<Ids> pages;
  do {
    const v1::ListTasksResponse page = client.ListTasks(list).value();
    NEED(page.tasks().at(0).attempt() == 2 && page.tasks(0).last_attempt().reason() == "broken");
    pages.emplace_back();
    for (const v1::Task& task : page.tasks()) pages.back().push_back(task.task_id());
    list.set_page_token(page.next_page_token());
  } while (!list.page_token().empty());
  NEED(pages == (std::vector<Ids>{{"a", "b"}, {"c"}}));
  v1::RedriveTasksRequest redrive;
  redrive.set_queue("cc-dead");
  NEED(client.RedriveTasks(redrive).value().redriven() == 3);
}

void StopEarly(Client& client) {
  Put(client, "cc-stop", {"a", "b", "c"});
  std::promise<void> begun;
  std::promise<void> stopped;
  Worker worker(
      client, {.queue = "cc-stop", .prefetch = 5, .when_empty = WorkerOptions::WhenEmpty::kEnd},
      [&](const v1::LeasedTask&) {
        begun.set_value();
        stopped.get_future().wait();
        return Verdict{.kind = Verdict::Kind::kLeave};
      },
      [](const v1::LeasedTask&, const Verdict&, absl::StatusOr<v1::AckStatus> status) {
        NEED(std::move(status).ok());
      });
  begun.get_future().wait();
  worker.Stop();
  stopped.set_value();
  NEED(worker.Wait().ok() && worker.handled() == 1 && worker.given_back() == 2);
}

void LookAround(Client& client, const std::string& server) {
  NEED(CheckAddress(server).ok() && CheckHealth(server) == Health::kServing);
  NEED(client.GetClusterStatus().value().members_size() == 3);
  v1::GetQueueStatsRequest stats;
  stats.set_queue("cc-none");
  const absl::Status none = client.GetQueueStats(stats).status();
  NEED(absl::IsNotFound(none) && !OutcomeUnknown(none) && !NobodyAnswers(none));
  grpc::ClientContext context;
  const auto security = Security::Open(SecurityFiles{}).value();
  security->ShowToken(&context);
  v1::WatchEventsRequest watch;
  watch.set_recent(1);
  watch.set_recent_only(true);
  EventReader reader(server, nullptr, watch);
  v1::WatchEventsResponse events;
  NEED(reader.Read(&events) && events.events_size() == 1 && !reader.Read(&events) && reader.Finish().ok());
}

}  // namespace

int main() {
  const Ids servers = absl::StrSplit(std::getenv("FILA_SERVERS"), ',');
  Client client({.servers = servers, .timeout = absl::Minutes(1), .via = Via::kLeader, .messages_in_flight_max = 2});
  LeaseByHand(client);
  FailAndRedrive(client);
  StopEarly(client);
  LookAround(client, servers[0]);
}
