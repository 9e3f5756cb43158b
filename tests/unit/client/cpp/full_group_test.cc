// A full group holds up no other group's enqueues.
#include <gmock/gmock.h>

#include <algorithm>
#include <atomic>
#include <future>

#include "client/cpp/produce/enqueue_backlog.h"
#include "fila/client.h"
#include "tests/unit/client/cpp/client_helper.h"

namespace fila::client {
namespace {

v1::NewTask TaskOfGroup(const std::string& group, const std::string& id, const std::string& key = "") {
  v1::NewTask task;
  task.set_group(group);
  task.set_task_id(id);
  task.set_replace_key(key);
  return task;
}

google::rpc::Status GroupIsFull(const std::string& group) {
  google::rpc::Status status = fila::testing::FilaError(8, "QUEUE_FULL", 100);
  google::rpc::ErrorInfo info;
  std::ignore = status.details(0).UnpackTo(&info);
  (*info.mutable_metadata())["group"] = group;
  std::ignore = status.mutable_details(0)->PackFrom(info);
  return status;
}

std::string IdsIn(const v1::EnqueueStreamRequest& message) {
  std::string ids;
  for (const v1::NewTask& task : message.tasks()) ids += task.task_id() + " ";
  return ids;
}

TEST(FullGroup, HoldsUpNoOtherGroupOfItsQueue) {
  fila::testing::FakeCluster cluster;
  fila::testing::FakeNode node(cluster, 1);
  node.task_errors["x"] = std::deque<google::rpc::Status>(1000, GroupIsFull("ana"));
  Client client({.servers = {node.address()}, .timeout = absl::Seconds(20)});
  std::promise<bool> full;
  const auto note = [&](const absl::StatusOr<Enqueued>& enqueued) { full.set_value(enqueued.ok()); };
  ASSERT_TRUE(client.EnqueueAsync("q", TaskOfGroup("ana", "x"), note).ok());
  ASSERT_TRUE(cluster.Await([&] { return !cluster.seen.empty(); }));
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(client.Enqueue("q", TaskOfGroup("bob", absl::StrCat(i))).ok());
  {
    const auto look = cluster.Look();
    EXPECT_LE(std::ranges::count(cluster.seen, "x"), 50) << "the others did not wait for each of its tries";
    node.task_errors["x"].clear();
  }
  EXPECT_TRUE(full.get_future().get()) << "it goes on when there is room";
}

TEST(FullGroup, KeepsItsOrderAndItsKeysWhileItIsParked) {
  EnqueueBacklog backlog;
  const auto add = [&](v1::NewTask task) { backlog.Add("q", std::move(task), {.deadline = SteadyTime::max()}); };
  add(TaskOfGroup("ana", "a1", "k"));
  v1::EnqueueStreamResult refused;
  refused.set_sequence(backlog.Compose(100)->sequence());
  add(TaskOfGroup("ana", "a2", "k"));
  add(TaskOfGroup("bob", "b1"));
  add(TaskOfGroup("ana", "a3"));
  add(TaskOfGroup("bob", "b2", "k"));
  backlog.Find(refused)->again = true;
  EXPECT_EQ(backlog.HoldGroup(refused, absl::ResourceExhaustedError("full")), "ana");
  backlog.Confirm(1, 1);
  backlog.DropConfirmed(0);
  EXPECT_EQ(IdsIn(*backlog.Compose(100)), "b1 ");
  EXPECT_FALSE(backlog.has_waiting()) << "b2 must not be replaced by an older task";
  backlog.ReleaseGroup("q", "ana");
  for (const char* expected : {"a1 ", "a2 a3 ", "b2 "}) {
    ASSERT_TRUE(backlog.has_waiting());
    const v1::EnqueueStreamRequest* message = backlog.Compose(100);
    EXPECT_EQ(IdsIn(*message), expected);
    backlog.Confirm(message->sequence(), 1);
    backlog.DropConfirmed(0);
  }
  EXPECT_EQ(backlog.calls(), 0U);
}

}  // namespace
}  // namespace fila::client
