#include "tests/chaos/mix/mix.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/chaos/caller.h"
#include "tests/chaos/options.h"

namespace fila::chaos {
namespace {

constexpr int kStoryThreads = 4;
// Leaves the machine some time for the plain load, whose outages are measured.
constexpr absl::Duration kBetweenStories = absl::Milliseconds(100);
constexpr absl::Duration kBetweenHeavyStories = absl::Seconds(4);

}  // namespace

Mix::Mix(const testing::Cluster& cluster, Ledger* ledger, uint64_t seed) : ledger_(ledger), random_(seed) {
  for (int id = 1; id <= cluster.size(); ++id) {
    const std::string address = cluster.address(id);
    stage_.nodes.push_back({.channel = testing::Connect(address),
                            .host = address.substr(0, address.rfind(':')),
                            .http_port = cluster.http_port(id),
                            .port = cluster.port(id)});
  }
  Start({TaskSteps(), LimitSteps(), AdminSteps(), SetSteps(), InsightSteps(), GroupSteps(), ReplaceSteps(),
         HistorySteps(), RevokeSteps(), StreamSteps()},
        kStoryThreads, kBetweenStories);
  Start({HeavySteps()}, 1, kBetweenHeavyStories);
  Start({ClusterSteps()}, 1, kBetweenStories);
  Start({ViewSteps()}, 1, kBetweenStories);
}

void Mix::Start(const std::vector<std::vector<Step>>& steps, int threads, absl::Duration pause) {
  const std::lock_guard lock(mutex_);
  Pile* pile = &piles_.emplace_back(Pile{.random = sim::Random(random_.Next())});
  for (const std::vector<Step>& some : steps) {
    for (const Step& step : some) {
      for (const Transport transport : {Transport::kGrpc, Transport::kHttp}) pile->cards.push_back({step, transport});
    }
  }
  for (int i = 0; i < threads; ++i) {
    threads_.emplace_back([this, pile, pause](const std::stop_token& stop) {
      while (Pause(stop, stage_.calm ? kBetweenStories : pause) && Play(pile)) {
      }
    });
  }
}

bool Mix::Play(Pile* pile) {
  std::unique_lock lock(mutex_);
  if (pile->left.empty()) {
    for (Card& card : pile->cards) pile->left.push_back(&card);
  }
  if (stage_.calm) std::erase_if(pile->left, [](const Card* card) { return card->ended || card->running > 0; });
  if (pile->left.empty()) return std::ranges::any_of(pile->cards, [](const Card& card) { return !card.ended; });
  std::swap(pile->left[pile->random.Below(pile->left.size())], pile->left.back());
  Card& card = *pile->left.back();
  pile->left.pop_back();
  ++card.running;
  Story story(&stage_, card.transport, pile->random.Next());
  lock.unlock();

  try {
    card.step.run(story);
    lock.lock();
    card.ended = true;
    used_.Add(story.used());
    ++completed_;
  } catch (const Abandoned& abandoned) {
    lock.lock();
    card.problem = abandoned.what();
    ++abandoned_;
  } catch (const std::exception& wrong) {
    ledger_->Report({absl::StrCat("the step ", card.step.name, " gets the right answers"), wrong.what()});
    lock.lock();
    card.ended = true;
  }
  --card.running;
  lock.unlock();

  try {
    story.CleanUp();
  } catch (const Abandoned&) {
    return true;  // the audit deletes what is left
  } catch (const WrongAnswer& wrong) {
    ledger_->Report({"queues, schedules and sets can be listed", wrong.what()});
  }
  return true;
}

std::vector<std::string> Mix::Unfinished() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> unfinished;
  for (const Pile& pile : piles_) {
    for (const Card& card : pile.cards) {
      if (!card.ended)
        unfinished.push_back(absl::StrCat(card.step.name, " over ", NameOf(card.transport), ": ", card.problem));
    }
  }
  return unfinished;
}

void Mix::Finish() {
  stage_.calm = true;
  Start({LeadershipSteps()}, 1, kBetweenStories);
  for (size_t open = Unfinished().size(); open > 0; open = Unfinished().size()) {
    if (!testing::WaitUntil(kMixPatience, [&] { return Unfinished().size() < open || Interrupted(); })) {
      ledger_->Report({"every step ends once the faults are over", absl::StrJoin(Unfinished(), "\n  ")});
      return Stop();
    }
    if (Interrupted()) return Stop();
  }
  threads_.clear();  // lets the last stories end, so that the archive is exactly what was confirmed
  const std::vector<std::string> gaps = used_.Gaps();
  if (gaps.empty()) return;
  ledger_->Report({"the steps use the whole API (see tests/chaos/mix/steps.h)", absl::StrJoin(gaps, "\n  ")});
}

void Mix::Stop() {
  stage_.stopping = true;
  threads_.clear();
}

std::string Mix::Summary() const {
  const std::lock_guard lock(mutex_);
  return absl::StrCat("mix: ", completed_, " stories checked, ", abandoned_, " abandoned after a fault, ", used_.size(),
                      " methods, fields and values used\n");
}

}  // namespace fila::chaos
