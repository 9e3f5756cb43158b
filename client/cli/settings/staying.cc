#include "client/cli/settings/staying.h"

#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "client/cli/queues/notes.h"
#include "client/cli/settings/cluster_settings.h"

namespace fila::cli {
namespace {

constexpr uint64_t kGroupsNamedMax = 20;  // a program can give each of its customers a limit

void AppendSetting(std::string* to, const KeyDifference& difference) {
  using enum SettingKey::Type;
  const SettingKey& key = *difference.key;
  to->append(key.name);
  // These can be long, or secret.
  if (key.type != kPayload && key.type != kBase64 && key.type != kHeaders) absl::StrAppend(to, " = ", difference.from);
}

}  // namespace

void Staying::Keys(const std::string& table, const std::vector<KeyDifference>& keys) {
  if (keys.empty()) return;
  resettable_.push_back(
      absl::StrCat("[", table, "] keeps what the file does not have: ", absl::StrJoin(keys, ", ", AppendSetting)));
}

void Staying::Group(const std::string& table, const std::vector<KeyDifference>& keys) {
  if (!keys.empty() && ++groups_ <= kGroupsNamedMax) Keys(table, keys);
}

void Staying::Schedule(const v1::Schedule& schedule) {
  resettable_.push_back(absl::StrCat("[", TableOfSchedule(schedule.name()),
                                     "] is not in the file, and stays a schedule of queue ", schedule.queue()));
}

void Staying::History(const std::string& queue, const std::vector<KeyDifference>& keys) {
  if (keys.empty()) return;
  const auto append_option = [](std::string* to, const KeyDifference& difference) {
    absl::StrAppend(to, " --", absl::StrReplaceAll(std::string(difference.key->name), {{"_", "-"}}), " 0");
  };
  others_.push_back(absl::StrCat("apply leaves the history of ", queue, " alone (",
                                 absl::StrJoin(keys, ", ", AppendSetting),
                                 "); to reset that, which can remove its tasks: fila queue update ", queue,
                                 absl::StrJoin(keys, "", append_option)));
}

void Staying::Unchecked(const std::string& what, const absl::Status& why) { unchecked_.try_emplace(what, why); }

void Staying::Write(Console& console) const {
  for (const std::string& line : resettable_) Note(console, line);
  if (groups_ > kGroupsNamedMax)
    Note(console, "settings also stay in ", NumberOf(groups_ - kGroupsNamedMax, "more group"));
  if (!resettable_.empty()) {
    Note(console, "--reset removes these, and leaves other queues alone; add --dry-run to see it first");
  }
  for (const std::string& line : others_) Note(console, line);
  for (const auto& [what, why] : unchecked_) {
    Note(console, what, " that the file does not have stay unchecked: ", why.message());
  }
}

}  // namespace fila::cli
