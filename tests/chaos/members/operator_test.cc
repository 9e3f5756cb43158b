// An operator grows a node to three under load, and then gets one node wrong after the other (rule 21). No mistake may
// stop the others or cost a task, and the advice of `fila status` must repair each. The seed chooses them.
#include "tests/chaos/members/operator.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/cluster/ids.h"
#include "tests/chaos/members/changing_cluster.h"
#include "tests/chaos/options.h"

namespace fila::chaos {
namespace {

uint64_t RoundIn(const v1::GetClusterStatusResponse& status) {
  return ParseEpoch(status.epoch()).value_or(Epoch()).round;
}

class MembersOperator : public ::testing::Test {
 protected:
  // Makes each of the two mistakes that give a node another history `rounds` times, and `others` of the rest in turn.
  void Play(size_t rounds, size_t others, const Words& flags) {
    using Mistake = void (MembersOperator::*)();
    const std::vector<Mistake> rest = Shuffled<Mistake>(
        {&MembersOperator::PutLaterImageBack, &MembersOperator::StartWithAnOldList, &MembersOperator::StartTwin,
         &MembersOperator::StartRemovedMachine, &MembersOperator::MoveMachine});
    std::vector<Mistake> mistakes(rounds, &MembersOperator::Reinstall);
    mistakes.insert(mistakes.end(), rounds, &MembersOperator::PutFirstImageBack);
    for (size_t i = 0; i < others; ++i) mistakes.push_back(rest[i % rest.size()]);
    cluster_.Begin({1}, flags);
    Grow();
    for (const Mistake mistake : Shuffled(mistakes)) {
      (this->*mistake)();
      operator_.RequireTasksAt(AnyNode());
    }
    cluster_.End();
    Restore();
  }

 private:
  // With the short procedure, or by restarting the first node.
  void Grow() {
    operator_.Enqueue();
    cluster_.Stop(1);
    first_image_ = operator_.TakeImage(1);
    const bool introduce = random_.Chance(0.5);
    for (const int id : all_) {
      if (id != 1 || !introduce) nodes().set_peers(id, all_);
      cluster_.Start(id);
    }
    operator_.Insist({"cluster", "add-member", introduce ? Named(2) : "2", introduce ? Named(3) : "3"});
    for (const int id : {2, 3}) cluster_.NoteConfirmed(Add(id));
    nodes().set_peers(1, all_);
    cluster_.Settle();
  }

  void Reinstall() {
    const int id = Begin("reinstall node ");
    cluster_.Kill(id);
    std::filesystem::remove_all(nodes().data_dir(id));
    LeadAlone(id);
    nodes().Start(id);
    Await("the node leads or is set aside", [&] {
      const v1::GetClusterStatusResponse status = cluster_.StatusAt(id);
      return status.leader_id() != 0 || status.set_aside();
    });
    for (const int first : all_) operator_.Enqueue(first);
    operator_.RequireTasksAt((id % 3) + 1);
    operator_.FollowAdvice(id);
  }

  // The others restart, and one of them finds only the image to make a majority with.
  void PutFirstImageBack() {
    Say("put back the image of node 1 from before the growth");
    cluster_.Kill(1);
    operator_.PutBack(1, first_image_);
    cluster_.Settle();
    while (LeadAlone(1) <= RoundIn(cluster_.StatusAt(2))) continue;
    operator_.Enqueue();
    for (const int id : {2, 3}) cluster_.Kill(id);
    const size_t earlier = nodes().log(3).size();
    cluster_.Start(3);
    nodes().Start(1);
    Await("node 1 is set aside", [&] {
      Require(!absl::StrContains(nodes().log(3).substr(earlier), "epoch_adopted"),
              "node 3 chooses no log with the promise of another history");
      return cluster_.StatusAt(1).set_aside();
    });
    cluster_.Start(2);
    cluster_.AwaitService();
    operator_.FollowAdvice(1);
  }

  void PutLaterImageBack() {
    const int id = Begin("put back a recent image of node ");
    const std::string image = TakeOldImage(id);
    cluster_.Kill(id);
    operator_.PutBack(id, image);
    nodes().Start(id);
    AwaitInStatus("older copy");
    operator_.FollowAdvice(id);
  }

  void StartWithAnOldList() {
    const int id = Begin("start without all its peers: node ");
    cluster_.Stop(id);
    nodes().set_peers(id, {id, (id % 3) + 1});  // without any, a voter of three refuses to start
    nodes().Start(id);
    Await("the node runs", [&] { return cluster_.StatusAt(id).node_id() != 0; });
    cluster_.AwaitService();
    nodes().Kill(id);
    cluster_.List(id, all_);
  }

  void StartTwin() {
    const int id = Begin("start a twin of node ");
    const NodeElsewhere twin(nodes(), id, random_.Chance(0.5) ? TakeOldImage(id) : operator_.NewPath());
    AwaitInStatus(absl::StrCat("two nodes have id ", id));
    cluster_.Settle();
  }

  // Its disk still says that it votes.
  void StartRemovedMachine() {
    const int id = Begin("remove, start and add again node ");
    cluster_.Kill(id);
    operator_.Insist({"cluster", "remove-member", absl::StrCat(id)});
    nodes().Start(id);
    Await("the node runs", [&] { return cluster_.StatusAt(id).node_id() != 0; });
    cluster_.AwaitService();
    operator_.Insist({"cluster", "add-member", Named(id)});
    cluster_.NoteUp(id);
    cluster_.Settle();
  }

  // Twice, so that it ends at the address that the clients know.
  void MoveMachine() {
    const int id = Begin("replace the machine of node ");
    const auto replace = [&](const std::string& address) {
      operator_.Insist({"cluster", "replace-member", "--node", absl::StrCat(id), "--address", address});
    };
    cluster_.Kill(id);
    std::filesystem::remove_all(nodes().data_dir(id));
    {
      const NodeElsewhere moved(nodes(), id, operator_.NewPath());
      replace(moved.address());
    }
    nodes().Start(id);
    replace(nodes().address(id));
    cluster_.NoteUp(id);
    cluster_.Settle();
  }

  // "The majority is lost", on one server after the other. The load has ended, because it would see a new cluster.
  void Restore() {
    const int survivor = Begin("restore from node ");
    operator_.Enqueue();
    operator_.RequireTasksAt(survivor);
    for (const int id : Remove(survivor).ApplyTo(all_)) cluster_.Discard(id);
    Await("the survivor notices the loss", [&] { return cluster_.StatusAt(survivor).leader_id() == 0; });
    const std::string backup = operator_.NewPath();
    operator_.Insist({"cluster", "snapshot", "--local", backup});
    nodes().set_flags({"--min_free_disk=64MiB", "--restore", backup});
    bool emptied = false;
    for (const int id : Shuffled(std::vector{1, 2, 3})) {
      cluster_.Discard(id);
      cluster_.Start(id);
      emptied = emptied || id == survivor;
      Await("a new node waits for the survivor",
            [&] { return emptied || absl::StrContains(nodes().log(id), "the restore waits for node"); });
    }
    Await("the new cluster is ready", [&] { return operator_.Run({"health", "--ready"}).exit_code == 0; });
    operator_.RequireTasksAt(survivor);
  }

  // Starts the node without peers, where only one client finds it, and returns the round in which it has led.
  uint64_t LeadAlone(int id) {
    nodes().set_peers(id, {id});
    const NodeElsewhere alone(nodes(), id, nodes().data_dir(id));
    nodes().set_peers(id, all_);
    Await("the node leads alone", [&] { return alone.Status().leader_id() != 0; });
    if (random_.Chance(0.5)) {
      Require(operator_.Run({"enqueue", "--queue", "alone", "x"}, alone.address()).exit_code == 0, "it takes a task");
    }
    return RoundIn(alone.Status());
  }

  // The node goes on, so the others know that it has had more than the image.
  std::string TakeOldImage(int id) {
    cluster_.Stop(id);
    std::string image = operator_.TakeImage(id);
    cluster_.AwaitService();
    cluster_.Start(id);
    cluster_.Settle();
    const uint64_t committed = cluster_.StatusAt(id).commit_index();
    for (const int other : all_) {
      Await("the others hear how far the node is", [&] {
        const v1::GetClusterStatusResponse status = cluster_.StatusAt(other);
        return status.members_size() == 3 && status.members(id - 1).prepared_index() >= committed;
      });
    }
    return image;
  }

  void AwaitInStatus(const std::string& text) {
    Await(absl::StrCat("`fila status` says '", text, "'"), [&] {
      const testing::RunResult status = operator_.Run({"status"});
      return absl::StrContains(status.out + status.error, text);
    });
  }

  // Picks the node for a mistake.
  int Begin(const std::string& what) {
    const int id = AnyNode();
    Say(absl::StrCat(what, id));
    return id;
  }

  template <typename T>
  std::vector<T> Shuffled(std::vector<T> items) {
    for (size_t i = items.size(); i > 1; --i) std::swap(items[i - 1], items[random_.Below(i)]);
    return items;
  }

  int AnyNode() { return static_cast<int>(random_.Between(1, 3)); }
  std::string Named(int id) { return absl::StrCat(nodes().address(id), ":", id); }
  testing::Cluster& nodes() { return cluster_.nodes(); }

  const Ids all_ = {1, 2, 3};
  ChangingCluster cluster_;
  sim::Random random_{options().seed};
  Operator operator_{&cluster_, &random_};
  std::string first_image_;
};

TEST_F(MembersOperator, MakesFourMistakes) { Play(/*rounds=*/1, /*others=*/2, {}); }

using MembersMatrixOperator = MembersOperator;

TEST_F(MembersMatrixOperator, MakesEachMistakeThreeTimesInClassicMode) {
  Play(/*rounds=*/3, /*others=*/15, {"--mutex_mode=classic"});
}

}  // namespace
}  // namespace fila::chaos
