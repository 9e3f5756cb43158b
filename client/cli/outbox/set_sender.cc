#include "client/cli/outbox/set_sender.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cli/outbox/set_waits.h"
#include "client/cpp/base/failure.h"

namespace fila::cli {
namespace {

constexpr size_t kFetchedOpensMax = 2 * kRoundRowsMax;
constexpr size_t kFetchedBytesMax = size_t{16} << 20;
constexpr size_t kAwaitedRowsMax = 10'000;
constexpr int64_t kBeforeAllRows = std::numeric_limits<int64_t>::min();
constexpr int64_t kAfterAllRows = std::numeric_limits<int64_t>::max();

int64_t LastBefore(const std::set<int64_t>& ids, int64_t id) {
  const auto later = ids.lower_bound(id);
  return later == ids.begin() ? kBeforeAllRows : *std::prev(later);
}

const v1::OpenSetRequest& OpenOf(const SetChange& change) { return std::get<v1::OpenSetRequest>(change.request); }
const v1::CloseSetRequest& CloseOf(const SetChange& change) { return std::get<v1::CloseSetRequest>(change.request); }

// A set that has finished takes no members, so this open has begun another batch or came too late.
absl::Status ResultOfOpen(const absl::StatusOr<v1::OpenSetResponse>& answer) {
  if (!answer.ok() || answer->warning().reason() != "SET_FINISHED") return answer.status();
  return absl::AlreadyExistsError(answer->warning().message() + " (SET_FINISHED)");
}

}  // namespace

absl::StatusOr<SetSender::Outcome> SetSender::Send(std::vector<SetChange> changes, const std::set<int64_t>& refused,
                                                   std::deque<TaskRow>& tasks) {
  round_ = {};
  std::set<std::string> names;
  int64_t last = kBeforeAllRows;
  const auto note = [&](const OutboxRow& row, const std::string& set) {
    if (set.empty()) return;
    names.insert(set);
    last = std::max(last, row.key.id);
  };
  for (const TaskRow& one : tasks) note(one.row, one.task.set());
  for (SetChange& change : changes) {
    const bool opens = std::holds_alternative<v1::OpenSetRequest>(change.request);
    note(change.row, opens ? OpenOf(change).name() : CloseOf(change).name());
    if (opens) note(change.row, OpenOf(change).task().set());
    const int64_t id = change.row.key.id;
    (opens ? round_.opens : round_.closes).emplace(id, std::move(change));
  }
  if (names.empty()) return Outcome();
  absl::Status status = Survey(std::move(names), round_.closes.empty() ? last : kAfterAllRows, refused);
  if (status.ok()) status = SendOpens();
  if (status.ok() && round_.outcome.outage.ok()) status = SendCloses();
  if (!status.ok()) return status;
  if (!round_.outcome.outage.ok()) return round_.outcome;
  std::erase_if(tasks, [this](const TaskRow& one) {
    // Earlier members may have been passed while they waited for the open, and must go first.
    const auto waited = round_.first_waited.find(one.task.set());
    if (waited == round_.first_waited.end()) return !Admit(one.row, one.task.set());
    WaitFor(one.row, {.id = waited->second});
    return true;
  });
  return round_.outcome;
}

void SetSender::AddStray(OutboxRow row, std::string set, const absl::Status& refusal) {
  round_.strays.push_back({std::move(row), std::move(set), WhyNotRelayed(refusal)});
}

absl::StatusOr<bool> SetSender::EndStrays() {
  if (round_.strays.empty()) return false;
  std::set<std::string> names;
  for (const Stray& stray : round_.strays) names.insert(stray.set);
  const auto marks = table_.FindSetMarks(names, kAfterAllRows);
  if (!marks.ok()) return marks.status();
  std::map<std::string, Obstacle> opens;  // the first that waits, or else the last refused one
  for (const OutboxTable::SetMark& mark : *marks) {
    using Kind = OutboxTable::SetMark::Kind;
    if (mark.kind == Kind::kClose || mark.kind == Kind::kRefusedClose) continue;
    const Obstacle open{.id = mark.id, .refused = mark.kind == Kind::kRefusedOpen};
    if (Obstacle& chosen = opens.emplace(mark.set, open).first->second; chosen.refused) chosen = open;
  }
  std::erase_if(names, [&opens](const std::string& name) { return opens.contains(name); });
  if (absl::Status locked = table_.KeepLock(); !locked.ok()) return locked;
  const std::set<std::string> finished = FindFinished(names);
  for (const Stray& stray : round_.strays) {
    const auto open = opens.find(stray.set);
    if (open == opens.end() || open->second.id == stray.row.key.id) {
      const char* const kind = finished.contains(stray.set) ? kCameTooLate : kFoundNoSet;
      fates_.End(stray.row, absl::InvalidArgumentError(kind + stray.why));
    } else {
      Yield(stray.row, open->second);
    }
  }
  return true;
}

std::set<std::string> SetSender::FindFinished(const std::set<std::string>& names) {
  std::vector<v1::GetSetRequest> questions;
  for (const std::string& name : names) questions.emplace_back().set_name(name);
  std::set<std::string> finished;
  for (const auto& answer : sender_.GetSets(std::move(questions))) {
    if (answer.ok() && answer->set().state() == v1::SET_STATE_FINISHED) finished.insert(answer->set().name());
  }
  return finished;
}

absl::Status SetSender::Survey(std::set<std::string> names, int64_t last, std::set<int64_t> refused) {
  while (!names.empty()) {
    const auto marks = table_.FindSetMarks(names, last);
    if (!marks.ok()) return marks.status();
    for (const std::string& name : std::exchange(names, {})) round_.sets[name];
    std::vector<int64_t> missing;
    for (const OutboxTable::SetMark& mark : *marks) {
      const bool is_known = round_.opens.contains(mark.id) || refused.contains(mark.id);
      if (mark.kind == OutboxTable::SetMark::Kind::kOpen && !is_known) missing.push_back(mark.id);
    }
    if (absl::Status fetched = FetchOpens(std::move(missing), names, refused); !fetched.ok()) return fetched;
    for (const OutboxTable::SetMark& mark : *marks) {
      Marks& set = round_.sets[mark.set];
      if (mark.kind == OutboxTable::SetMark::Kind::kClose) {
        set.closes.insert(mark.id);
      } else if (mark.kind == OutboxTable::SetMark::Kind::kRefusedClose) {
        set.closes.insert(mark.id);
        set.refused_closes.insert(mark.id);
      } else if (mark.kind == OutboxTable::SetMark::Kind::kRefusedOpen || refused.contains(mark.id)) {
        set.refused_opens.insert(mark.id);
      } else {
        set.waiting_opens.insert(mark.id);
      }
    }
  }
  return absl::OkStatus();
}

absl::Status SetSender::FetchOpens(std::vector<int64_t> ids, std::set<std::string>& names, std::set<int64_t>& refused) {
  size_t bytes = 0;
  while (!ids.empty() && round_.opens.size() < kFetchedOpensMax && bytes < kFetchedBytesMax) {
    const auto count = static_cast<ptrdiff_t>(std::min(ids.size(), kRoundRowsMax));
    absl::StatusOr<OutboxTable::Rows> read = table_.ReadThese({ids.begin(), ids.begin() + count});
    if (!read.ok()) return read.status();
    const int64_t last = read->more ? read->rows.back().key.id : *(ids.begin() + count - 1);
    std::erase_if(ids, [last](int64_t id) { return id <= last; });
    for (OutboxRow& row : read->rows) {
      bytes += row.payload.size() + row.options.size();
      if (row.is_locked) continue;
      absl::StatusOr<RowRequest> request = RequestOfRow(row);
      const int64_t id = row.key.id;
      if (!request.ok()) {
        fates_.End(row, request.status());
        refused.insert(id);
      } else if (const auto* const open = std::get_if<v1::OpenSetRequest>(&*request)) {
        const std::string& parent = open->task().set();
        if (!parent.empty() && !round_.sets.contains(parent)) names.insert(parent);
        round_.opens.emplace(id, SetChange{std::move(row), *std::move(request)});
      }
    }
  }
  return absl::OkStatus();
}

std::optional<SetSender::Obstacle> SetSender::ObstacleOf(const std::string& set, int64_t id) const {
  const auto marks = round_.sets.find(set);
  if (marks == round_.sets.end()) return std::nullopt;
  const int64_t refused = LastBefore(marks->second.refused_opens, id);
  if (refused > LastBefore(marks->second.closes, id)) return Obstacle{.id = refused, .refused = true};
  const int64_t waiting = LastBefore(marks->second.waiting_opens, id);
  if (waiting == kBeforeAllRows) return std::nullopt;
  return Obstacle{.id = waiting};
}

bool SetSender::Admit(const OutboxRow& row, const std::string& set) {
  const std::optional<Obstacle> obstacle = ObstacleOf(set, row.key.id);
  if (obstacle.has_value()) Yield(row, *obstacle);
  return !obstacle.has_value();
}

void SetSender::Yield(const OutboxRow& row, Obstacle open) {
  if (!open.refused) return WaitFor(row, open);
  fates_.End(row, absl::InvalidArgumentError(absl::StrCat(kOpenWasRefused, open.id)));
  round_.outcome.changed = true;
}

void SetSender::WaitFor(const OutboxRow& row, Obstacle obstacle) {
  if (awaited_.size() == kAwaitedRowsMax) awaited_.erase(awaited_.begin());
  awaited_.insert(obstacle.id);
  table_.ExpectWaitingSets();
  const std::string why = absl::StrCat(kSetWaitsForRow, obstacle.id, obstacle.refused ? kWhichWasRefused : "");
  if (fates_.Wait(row, why)) round_.outcome.changed = true;
}

absl::Status SetSender::SendOpens() {
  while (!round_.opens.empty() && round_.outcome.outage.ok()) {
    const std::vector<SetChange> opens = NextOpens();
    if (absl::Status locked = table_.KeepLock(); !locked.ok()) return locked;
    std::vector<v1::OpenSetRequest> requests;
    std::ranges::transform(opens, std::back_inserter(requests), OpenOf);
    const auto results = sender_.OpenSets(std::move(requests));
    for (size_t i = 0; i < opens.size(); ++i) {
      const absl::Status result = ResultOfOpen(results[i]);
      EndOpen(opens[i], result);
      if (!result.ok() || !results[i]->has_warning()) continue;
      warnings_.Report("open " + opens[i].row.queue,
                       absl::StrCat("row ", opens[i].row.key.id, " opens the set ", OpenOf(opens[i]).name(), ": ",
                                    results[i]->warning().message()));
    }
  }
  return absl::OkStatus();
}

std::vector<SetChange> SetSender::NextOpens() {
  std::vector<SetChange> next;
  std::set<std::string> unsettled;  // the sets of earlier opens that have no result yet
  for (auto entry = round_.opens.begin(); entry != round_.opens.end();) {
    SetChange& open = entry->second;
    const std::string name = OpenOf(open).name();
    const std::string& parent = OpenOf(open).task().set();
    // Of two opens that differ, the first must win. Once the set exists, their order is of no account.
    const bool is_first = !round_.opened.contains(name);
    if (unsettled.contains(parent) || (is_first && unsettled.contains(name))) {
      unsettled.insert(name);
      ++entry;
      continue;
    }
    Marks& marks = round_.sets[name];
    const int64_t id = entry->first;
    const int64_t earlier = LastBefore(marks.waiting_opens, id);
    // Behind a refused open of its name, its members would be refused, and it would leave an empty set.
    const bool follows_refusal = ObstacleOf(name, id).value_or(Obstacle()).refused;
    const std::string& decisive = follows_refusal ? name : parent;
    const std::optional<Obstacle> obstacle = ObstacleOf(decisive, id);
    if (is_first && earlier != kBeforeAllRows) {
      WaitFor(open.row, {.id = earlier});
    } else if (Admit(open.row, decisive)) {
      unsettled.insert(name);
      next.push_back(std::move(open));
    } else if (obstacle.has_value() && obstacle->refused) {
      marks.waiting_opens.erase(id);
      marks.refused_opens.insert(id);
    }
    entry = round_.opens.erase(entry);
  }
  return next;
}

void SetSender::EndOpen(const SetChange& open, const absl::Status& result) {
  if (client::IsSetNotOpen(result)) return AddStray(open.row, OpenOf(open).task().set(), result);
  if (!TakeResult(open.row, result)) return;
  const std::string& name = OpenOf(open).name();
  const int64_t id = open.row.key.id;
  Marks& marks = round_.sets[name];
  marks.waiting_opens.erase(id);
  if (!result.ok()) {
    marks.refused_opens.insert(id);
    return;
  }
  round_.opened.insert(name);
  if (awaited_.erase(id) > 0 || !open.row.waits_for.empty()) round_.first_waited.emplace(name, id);
}

absl::Status SetSender::SendCloses() {
  std::map<std::string, OutboxTable::Close> first_closes;
  for (const auto& [id, close] : round_.closes) {
    const std::string& name = CloseOf(close).name();
    if (!Admit(close.row, name)) {
      if (ObstacleOf(name, id).value_or(Obstacle()).refused) round_.sets[name].refused_closes.insert(id);
      continue;
    }
    const Marks& marks = round_.sets[name];
    const OutboxTable::Close asked{.id = id,
                                   .refused_after = LastBefore(marks.refused_closes, id),
                                   .last_close = LastBefore(marks.closes, kAfterAllRows)};
    const auto [first, is_first] = first_closes.emplace(name, asked);
    if (!is_first) WaitFor(close.row, {.id = first->second.id});
  }
  if (first_closes.empty()) return absl::OkStatus();
  const auto holders = table_.FindHolders(first_closes);
  if (!holders.ok()) return holders.status();
  std::vector<const OutboxRow*> rows;
  std::vector<v1::CloseSetRequest> requests;
  for (const auto& [name, first] : first_closes) {
    const SetChange& close = round_.closes.at(first.id);
    if (const auto holder = holders->find(name); holder != holders->end()) {
      WaitFor(close.row, {.id = holder->second.id, .refused = holder->second.refused});
    } else {
      rows.push_back(&close.row);
      requests.push_back(CloseOf(close));
    }
  }
  if (absl::Status locked = table_.KeepLock(); !locked.ok()) return locked;
  const auto results = sender_.CloseSets(requests);
  for (size_t i = 0; i < rows.size(); ++i) {
    const absl::Status& result = results[i].status();
    TakeResult(*rows[i], absl::IsNotFound(result) ? absl::InvalidArgumentError(WhyNotRelayed(result)) : result);
    if (!result.ok() || !results[i]->has_warning()) continue;
    warnings_.Report("close " + rows[i]->queue,
                     absl::StrCat("row ", rows[i]->key.id, " closes the set ", requests[i].name(), ": ",
                                  results[i]->warning().message()));
  }
  return absl::OkStatus();
}

bool SetSender::TakeResult(const OutboxRow& row, const absl::Status& result) {
  if (!IsClusterOutage(result)) round_.outcome.answered = true;
  if (result.ok() || IsForGood(result)) {
    fates_.End(row, result);
    round_.outcome.changed = true;
    if (row.waits_for.starts_with(absl::StrCat(kSetWaits, ":"))) table_.RetrySetsSoon();
    return true;
  }
  const std::string why = WhyNotRelayed(result);
  if (IsClusterOutage(result)) {
    round_.outcome.outage = result;
    fates_.Wait(row, why);
    return false;
  }
  table_.ExpectWaitingSets();
  if (fates_.Wait(row, absl::StrCat(kSetWaits, ": ", why))) round_.outcome.changed = true;
  warnings_.Report("waits " + row.queue, absl::StrCat("a set of queue ", row.queue, " waits: ", why));
  return false;
}

}  // namespace fila::cli
