#include "tests/chaos/members/operator.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/support/free_port.h"

namespace fila::chaos {
namespace {

constexpr char kOperatorQueue[] = "operator";
constexpr int64_t kInterruptMsMax = 100;

}  // namespace

NodeElsewhere::NodeElsewhere(const testing::Cluster& nodes, int id, const std::string& data_dir) {
  Words command = nodes.CommandOf(id);
  const auto set = [&command](const char* flag, std::string value) {
    *std::next(std::ranges::find(command, flag)) = std::move(value);
  };
  const int port = testing::FreePort();
  address_ = absl::StrCat("127.0.0.1:", port);
  set("--port", absl::StrCat(port));
  set("--json_port", "0");
  set("--http_port", "0");
  set("--data_dir", data_dir);
  process_.Start(command, nodes.log_path(id), nodes.log_path(id));
}

v1::GetClusterStatusResponse NodeElsewhere::Status() const {
  v1::GetClusterStatusResponse status;
  testing::Api(address_).Status(&status);
  return status;
}

std::string Operator::AddressesFrom(int first) const {
  Words addresses;
  for (int i = 0; i < 3; ++i) addresses.push_back(cluster_.nodes().address(((first - 1 + i) % 3) + 1));
  return absl::StrJoin(addresses, ",");
}

Words Operator::CommandOf(const Words& words, const std::string& servers) const {
  Words command = {testing::BinaryDirectory() + "/fila", "--server", servers.empty() ? AddressesFrom(1) : servers};
  command.insert(command.end(), words.begin(), words.end());
  return command;
}

testing::RunResult Operator::Run(const Words& words, const std::string& servers) const {
  return testing::RunProgram(CommandOf(words, servers), testing::kPatience);
}

void Operator::Insist(const Words& words, const std::string& servers) {
  const std::string text = "fila " + absl::StrJoin(words, " ");
  Say("  " + text);
  const std::string output = NewPath();
  testing::Process interrupted;
  interrupted.Start(CommandOf(words, servers), output, output);
  interrupted.Wait(absl::Milliseconds(random_.Between(0, kInterruptMsMax)));
  interrupted.Kill();
  testing::RunResult result;
  testing::WaitUntil(testing::kPatience, [&] { return (result = Run(words, servers)).exit_code == 0; });
  Require(result.exit_code == 0, absl::StrCat("`", text, "` succeeds, but: ", result.error));
  result = Run(words, servers);
  Require(result.exit_code == 0, absl::StrCat("`", text, "` can be repeated, but: ", result.error));
}

void Operator::Enqueue(int first) {
  tasks_.push_back(absl::StrCat("task-", tasks_.size()));
  const testing::RunResult result =
      Run({"enqueue", "--queue", kOperatorQueue, "--task-id", tasks_.back(), "x"}, AddressesFrom(first));
  Require(result.exit_code == 0, "`fila enqueue` succeeds, but: " + result.error);
}

void Operator::RequireTasksAt(int id) const {
  client::Client client({.servers = {cluster_.nodes().address(id)}});
  for (const std::string& task : tasks_) {
    v1::GetTaskRequest request;
    request.set_queue(kOperatorQueue);
    request.set_task_id(task);
    const absl::Status found = client.GetTask(std::move(request)).status();
    Require(found.ok(), absl::StrCat("the cluster has the confirmed ", task, ", but: ", found.ToString()));
  }
}

bool Operator::Votes(int id) const {
  const v1::GetClusterStatusResponse status = cluster_.StatusAt(id);
  const auto votes = [&status](const v1::Member& member) {
    return member.node_id() != status.node_id() || member.role() != v1::MEMBER_ROLE_BLANK;
  };
  const bool knows_voters = status.members_size() == std::ssize(cluster_.voters());
  return knows_voters && status.leader_id() != 0 && std::ranges::all_of(status.members(), votes);
}

void Operator::FollowAdvice(int id) {
  testing::Cluster& nodes = cluster_.nodes();
  const std::string node = absl::StrCat(id);
  Await(absl::StrCat("the advice of `fila status` makes node ", id, " a voter"), [&] {
    const std::string status = Run({"status"}).out;
    if (absl::StrContains(status, "To give up a side")) {
      Say(absl::StrCat("  save and empty node ", id));
      Insist({"cluster", "snapshot", "--local", NewPath()}, nodes.address(id));
      Require(nodes.Terminate(id) == 0, "a node that is set aside stops with exit code 0");
      std::filesystem::rename(nodes.data_dir(id), NewPath());
      nodes.Start(id);
    } else if (absl::StrContains(status, absl::StrCat("`fila cluster replace-member --node ", id, "`"))) {
      Insist({"cluster", "replace-member", "--node", node});
    }
    return Votes(id);
  });
  cluster_.NoteUp(id);
  cluster_.Settle();
}

std::string Operator::TakeImage(int id) {
  std::string image = NewPath();
  std::filesystem::copy(cluster_.nodes().data_dir(id), image, std::filesystem::copy_options::recursive);
  return image;
}

void Operator::PutBack(int id, const std::string& image) const {
  std::filesystem::remove_all(cluster_.nodes().data_dir(id));
  std::filesystem::copy(image, cluster_.nodes().data_dir(id), std::filesystem::copy_options::recursive);
}

std::string Operator::NewPath() { return absl::StrCat(cluster_.nodes().directory(), "/operator-", ++paths_); }

}  // namespace fila::chaos
