// Chooses the next tasks by priority, and by what each group holds (active_lanes.h).
//
// A queue can have millions of lanes, so only those that can win are in the field. The idle lanes are sorted by turn in
// the table, and the active ones by share in memory. The field starts with the first of each kind, and when a lane
// comes up, the one behind it follows. A lane is read only then. If its group turns out to hold more, it goes back.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/container/node_hash_map.h"
#include "server/queue/machine/operations/task_picker.h"
#include "server/queue/rows/token_bucket.h"
#include "server/queue/rules/active_lanes.h"
#include "server/queue/rules/resuming.h"

namespace fila::queue {

// One dequeue. It changes nothing before Finish.
class TaskPicker::Contest {
 public:
  Contest(TaskPicker* picker, CachedQueue* queue, size_t tasks_max)
      : picker_(*picker),
        queue_(*queue),
        tasks_max_(tasks_max),
        starts_(TokenBucket(*queue).Allows(picker->entry_.now_us)),
        next_turn_(queue->row.next_turn),
        passes_(queue->row.passes),
        resuming_(FindResuming(picker->rules_, *queue, tasks_max)) {
    found_.reserve(tasks_max);
  }

  size_t missing() const { return full_.size() >= kParkingsMax ? 0 : tasks_max_ - found_.size(); }

  void Run(uint32_t priority) {
    const Contenders& active = picker_.lease_index_.active().Of(queue_.row.lanes, priority);
    Field field{.priority = priority, .active = active, .unseen_share = active.begin(), .lanes_seen = active.size()};
    Open(&field);
    while (missing() > 0 && !field.contenders.empty()) {
      const auto [winner, passes] = Decide(field.contenders, next_turn_, passes_);
      const Contender contender = *winner;
      field.contenders.erase(winner);
      if (starts_ == 0 && !contender.resumes) continue;
      const auto [entrant, is_new] = field.entrants.try_emplace(contender.lane);
      if (is_new) entrant->second = Enter(contender.lane);
      if (Serve(contender, &entrant->second, &field)) found_.back().passes = passes_ = passes;
      if (is_new && missing() > 0) Follow(contender, &field);
    }
  }

  std::vector<Candidate> Finish() {
    for (const uint32_t lane : misplaced_) picker_.lanes_.Reshare(&queue_, lane);
    for (const uint32_t lane : full_) picker_.lanes_.Park(&queue_, lane);
    return std::move(found_);
  }

 private:
  static constexpr uint64_t kUnlimited = UINT64_MAX;

  // A group, with the tasks that the dequeue has chosen so far.
  struct Group {
    Share share;
    uint64_t places = kUnlimited;  // under its limit
    uint64_t starts = kUnlimited;  // under its rate
    bool full = false;             // before the dequeue, it had none of one of these
  };

  // A lane that has been read.
  struct Entrant {
    LaneInTurn tasks;
    Group* group = nullptr;
    Contender contender = {};
    uint32_t streak = 0;
    std::vector<const ResumingTask*> resuming = {};  // in reverse order
  };

  // The lanes of one priority.
  struct Field {
    uint32_t priority = 0;
    const Contenders& active;
    Contenders::const_iterator unseen_share;  // the first active lane whose share is not in the field yet
    Contenders contenders = {};
    absl::flat_hash_map<uint32_t, Entrant> entrants = {};
    std::vector<Turn> idle = {};  // in reverse order; the last is in the field
    bool has_more_idle = true;
    size_t lanes_seen = 0;
  };

  void Open(Field* field) {
    for (auto task = resuming_.rbegin(); task != resuming_.rend(); ++task) {
      if (task->priority != field->priority) continue;
      const auto [entrant, is_new] = field->entrants.try_emplace(task->lane);
      if (is_new) entrant->second = Enter(task->lane);
      entrant->second.resuming.push_back(&*task);
      if (is_new) Return(&entrant->second, field);
    }
    if (starts_ == 0) return;
    if (field->priority == 0 && queue_.row.plain_ready() > 0 && !field->entrants.contains(0)) {
      Return(&field->entrants.try_emplace(0, Enter(0)).first->second, field);
    }
    if (queue_.row.laned == 0) return;
    AddIdle(0, field);
    for (size_t loads = 0; loads < kLoadsComparedMax; ++loads) AddShare(field);
  }

  // Adds the first idle lane from this turn on, unless it is in the field for its resuming tasks.
  void AddIdle(uint64_t from, Field* field) {
    while (misplaced_.size() < kParkingsMax) {
      if (field->idle.empty() && field->has_more_idle) {
        const size_t lanes_max = missing() + 1;  // the lane without a group may have to let another one pass
        field->idle = picker_.lane_index_.Next(queue_.row.lanes, field->priority, from, lanes_max);
        std::ranges::reverse(field->idle);
        field->has_more_idle = field->idle.size() == lanes_max;
        field->lanes_seen += field->idle.size();
        field->entrants.reserve(field->entrants.size() + field->idle.size());
        groups_.reserve(groups_.size() + field->idle.size());
      }
      if (field->idle.empty()) return;
      const Turn next = field->idle.back();
      if (!field->entrants.contains(next.lane)) {
        field->contenders.insert({.share = {}, .turn = next.turn, .lane = next.lane});
        return;
      }
      field->idle.pop_back();
      from = next.turn + 1;
    }
  }

  // The same for the active lanes from `next` on that have this share. Returns false if there is none.
  static bool AddActive(Contenders::const_iterator next, const Share& share, Field* field) {
    for (; next != field->active.end() && next->share == share; ++next) {
      if (!field->entrants.contains(next->lane)) return field->contenders.insert(*next).second;
    }
    return false;
  }

  // Adds the first active lane of the next share.
  static void AddShare(Field* field) {
    while (field->unseen_share != field->active.end()) {
      const auto first = std::exchange(field->unseen_share, NextShare(field->active, *field->unseen_share));
      if (AddActive(first, first->share, field)) return;
    }
  }

  // Adds the lane that was behind this one.
  void Follow(const Contender& contender, Field* field) {
    if (contender.share.held == 0) {
      field->idle.pop_back();
      AddIdle(contender.turn + 1, field);
    } else if (!AddActive(field->active.upper_bound(contender), contender.share, field)) {
      AddShare(field);
    }
  }

  Entrant Enter(uint32_t number) {
    const LaneRow lane = number == 0 ? LaneRow{.lanes = queue_.row.lanes} : picker_.rules_.ReadLane(number, &bytes_);
    Entrant entrant{.tasks = {}, .group = &GroupOf(number, lane), .streak = lane.streak};
    entrant.contender = {.share = {}, .turn = number == 0 ? queue_.row.turn : lane.turn.number(), .lane = number};
    if (number == 0) {
      entrant.tasks.left = queue_.row.plain_ready();
    } else if (lane.turn.is_waiting() && entrant.group->full) {
      full_.push_back(number);
    } else if (lane.turn.is_waiting()) {
      entrant.tasks = picker_.TasksOf(queue_, number, lane);
      // It has had its row since before its group took a task from another lane, or since an older version.
      const bool misplaced = !lane.turn.is_active() && !lane.group.empty() && entrant.group->share.held > 0;
      if (misplaced) misplaced_.push_back(number);
    }
    return entrant;
  }

  Group& GroupOf(uint32_t number, const LaneRow& lane) {
    const auto [known, is_new] = groups_.try_emplace(std::string(lane.group));
    Group& group = known->second;
    if (!is_new) return group;
    DeliveryRules& rules = picker_.rules_;
    group.share = rules.ShareOf(queue_, number, lane);
    group.places = rules.PlacesInGroup(queue_, number, lane).value_or(kUnlimited);
    group.starts = rules.StartsInGroup(queue_, lane.group).value_or(kUnlimited);
    group.full = group.places == 0 || group.starts == 0;
    return group;
  }

  // Takes a task of the lane that has come up as `contender`, and lets it wait for the next one. Returns false if it
  // got none.
  bool Serve(const Contender& contender, Entrant* entrant, Field* field) {
    Group& group = *entrant->group;
    if (group.places == 0) return false;
    if (group.share.held != contender.share.held) {
      Return(entrant, field);
      return false;
    }
    if (contender.resumes) {
      TakeResuming(entrant);
    } else if (!TakeNext(entrant, *field)) {
      return false;
    }
    --group.places;
    ++group.share.held;
    if (++entrant->streak >= group.share.weight) {
      entrant->streak = 0;
      entrant->contender.turn = next_turn_++;
    }
    if (missing() > 0 && group.places > 0) Return(entrant, field);
    return true;
  }

  static void Return(Entrant* entrant, Field* field) {
    entrant->contender.share = entrant->group->share;
    entrant->contender.resumes = !entrant->resuming.empty();
    if (entrant->contender.resumes || entrant->tasks.left > 0) field->contenders.insert(entrant->contender);
  }

  void TakeResuming(Entrant* entrant) {
    const ResumingTask& task = *entrant->resuming.back();
    entrant->resuming.pop_back();
    resumed_.insert(task.sequence);
    if (task.lane == 0) resumed_in_line_.push_back(task.sequence);
    found_.push_back({.sequence = task.sequence, .task_id = task.task_id, .out_of_turn = true});
  }

  bool TakeNext(Entrant* entrant, const Field& field) {
    Group& group = *entrant->group;
    LaneInTurn& tasks = entrant->tasks;
    if (group.starts == 0) return false;
    const uint64_t most = std::min({uint64_t{missing()}, starts_, group.places, group.starts});
    if (tasks.cursor.lane == 0 && tasks.plain.empty() && tasks.left > 0) {
      tasks = picker_.PlainTasks(queue_, most, resumed_in_line_);
    }
    const size_t expected = std::min<uint64_t>(most, missing() / std::max<size_t>(field.lanes_seen, 1));
    while (std::optional<Candidate> task = picker_.TakeOne(&tasks, expected)) {
      if (resumed_.contains(task->sequence)) {
        tasks.rotation.rests = true;  // the tasks in order still have their turn
        continue;
      }
      found_.push_back(*std::move(task));
      --starts_;
      --group.starts;
      return true;
    }
    return false;
  }

  TaskPicker& picker_;
  CachedQueue& queue_;
  const size_t tasks_max_;
  uint64_t starts_;  // under the queue's rate
  uint64_t next_turn_;
  uint32_t passes_;
  const std::vector<ResumingTask> resuming_;
  absl::flat_hash_set<uint64_t> resumed_;  // their places. They are in their lanes too
  std::vector<uint64_t> resumed_in_line_;  // those of them that have no lane, oldest first
  absl::node_hash_map<std::string, Group> groups_;
  std::vector<Candidate> found_;
  std::vector<uint32_t> full_;       // lanes to park
  std::vector<uint32_t> misplaced_;  // idle lanes that should be active
  std::string bytes_;
};

std::vector<Candidate> TaskPicker::FindByShare(CachedQueue* queue, size_t tasks_max) {
  if (!lanes_.Wake(queue)) return {};
  lane_heads_.Trim();
  Contest contest(this, queue, tasks_max);
  for (uint32_t below = kPriorityMax + 1; below-- > 0 && contest.missing() > 0;) {
    contest.Run(entry_.Planted(PlantedBug::kPriorityIgnored) ? kPriorityMax - below : below);
  }
  return contest.Finish();
}

}  // namespace fila::queue
