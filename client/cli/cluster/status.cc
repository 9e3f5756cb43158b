// `fila status`: what is wrong, the nodes and the queues, as one node sees them.
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "client/cli/base/arguments.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/base/stop_signals.h"
#include "client/cli/base/table.h"
#include "client/cli/cluster/data_verdict.h"
#include "client/cli/cluster/nodes.h"
#include "client/cli/cluster/sides.h"
#include "client/cli/cluster/status_group.h"
#include "client/cli/cluster/status_health.h"
#include "common/cluster/save_first.h"
#include "common/proto/proto_time.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

struct StatusSettings {
  enum class Repeat { kOnce, kWatch } repeat = Repeat::kOnce;
  std::string group;
};

constexpr uint32_t kQueuesMax = 1000;
constexpr size_t kQueuesBeyondMax = 10;  // each takes a call
// A smaller lag is normal, because entries are always in flight.
constexpr uint64_t kLagShownMin = 100;
constexpr auto kPeriod = std::chrono::seconds(1);
// Escape sequences for the terminal.
constexpr char kToTop[] = "\033[H";
constexpr char kClearRest[] = "\033[K";
constexpr char kClearBelow[] = "\033[J";
constexpr char kColourOff[] = "\033[0m";

std::string RoleOf(const v1::Member& member) {
  if (member.standby()) return "standby";
  if (member.membership() == v1::MEMBERSHIP_JOINING) return "joining";
  if (member.membership() == v1::MEMBERSHIP_REMOVED) return "removed";
  if (member.membership() == v1::MEMBERSHIP_ABSENT) return "absent";
  const std::string name = v1::MemberRole_Name(member.role());
  const std::string role = absl::AsciiStrToLower(absl::StripPrefix(name, "MEMBER_ROLE_"));
  return role == "unspecified" ? "-" : role;
}

// Such as "+12.345 ms +-0.210".
std::string ClockOf(const v1::Member& member) {
  if (!member.has_clock_offset()) return "-";
  return absl::StrFormat("%+.3f ms +-%.3f", absl::ToDoubleMilliseconds(FromProto(member.clock_offset())),
                         absl::ToDoubleMilliseconds(FromProto(member.clock_error())));
}

// The highest commit index of all nodes. The node that was asked may lag behind.
uint64_t NewestOf(const v1::GetClusterStatusResponse& status) {
  uint64_t newest = status.commit_index();
  for (const v1::Member& member : AllNodes(status)) newest = std::max(newest, member.committed_index());
  return newest;
}

std::string RatesOf(const v1::TaskRates& rates) {
  return absl::StrCat("tasks per second: ", Rate(rates.enqueued()), " enqueued, ", Rate(rates.leased()), " leased, ",
                      Rate(rates.acked()), " acked  (last 10 s)");
}

// One node's answers, and when they came.
struct Seen {
  v1::GetClusterStatusResponse status;
  absl::StatusOr<v1::ListQueuesResponse> queues;
  absl::Time at;
  std::vector<Side> sides;
  absl::StatusOr<v1::GetHealthResponse> health;
  std::vector<v1::QueueSummary> beyond = {};  // troubled queues after the end of `queues`
};

enum class Ink { kPlain, kBold, kGreen, kYellow, kRed };

// Colours text, unless the terminal or the user doesn't want that (no-color.org).
class Painter {
 public:
  explicit Painter(const Console& console)
      : colored_(console.out_is_terminal && EnvironmentVariable("NO_COLOR").empty() &&
                 EnvironmentVariable("TERM") != "dumb") {}

  // Formats a table. The first row is bold, the others have the colours in `inks`.
  std::string Table(std::vector<std::vector<std::string>> rows, const std::vector<Ink>& inks) const {
    const std::vector<std::string> lines = absl::StrSplit(cli::Table(std::move(rows)), '\n', absl::SkipEmpty());
    std::string text;
    for (size_t i = 0; i < lines.size(); ++i) {
      absl::StrAppend(&text, Line(lines[i], i == 0 ? Ink::kBold : inks[i - 1]), "\n");
    }
    return text;
  }

  std::string Line(const std::string& line, Ink ink) const {
    if (!colored_ || ink == Ink::kPlain) return line;
    const char* const code = ink == Ink::kBold ? "1" : ink == Ink::kGreen ? "32" : ink == Ink::kYellow ? "33" : "31";
    return absl::StrCat("\033[", code, "m", line, kColourOff);
  }

 private:
  const bool colored_;
};

std::string ReachOf(const v1::Member& member) {
  if (!member.reachable()) return "no";
  return member.relay_id() == 0 ? "yes" : absl::StrCat("via ", member.relay_id());
}

Ink InkOf(const v1::Member& member) {
  if (member.membership() == v1::MEMBERSHIP_ABSENT && !member.standby()) return Ink::kPlain;
  if (!member.reachable()) return Ink::kRed;
  if (!member.condition().empty() || member.relay_id() != 0) return Ink::kYellow;
  return member.role() == v1::MEMBER_ROLE_LEADER ? Ink::kGreen : Ink::kPlain;
}

// What to do with the nodes that don't vote.
std::string NonVoterAdviceOf(const v1::GetClusterStatusResponse& status) {
  std::map<v1::Membership, std::vector<uint32_t>> groups;
  for (const v1::Member& node : status.non_voters()) {
    if (node.standby() || (node.membership() == v1::MEMBERSHIP_JOINING && status.leader_id() == 0)) continue;
    // Its condition says what to do first.
    const bool hindered =
        node.membership() == v1::MEMBERSHIP_ABSENT || node.data_verdict() == v1::DATA_VERDICT_SET_ASIDE;
    if (!hindered || node.condition().empty()) groups[node.membership()].push_back(node.node_id());
  }
  std::string advice;
  for (const auto& [membership, ids] : groups) {
    std::string text = "no vote and no answer; start, or drop from `peers`";
    if (membership == v1::MEMBERSHIP_REMOVED) text = "no longer voting; safe to stop";
    if (membership == v1::MEMBERSHIP_JOINING) {
      text = absl::StrCat("not voting yet; run `fila cluster add-member ", absl::StrJoin(ids, " "), "`");
      if ((VoterIds(status).size() + ids.size()) % 2 == 0 && groups.contains(v1::MEMBERSHIP_ABSENT)) {
        text = "not voting yet; wait for another node, for an odd number of voters";
      }
    }
    absl::StrAppend(&advice, NameNodes(ids), ": ", text, "\n");
  }
  return advice;
}

// For a non-voter, which the given servers usually leave out.
std::string AdviceToSave(const v1::Member& node) {
  return absl::StrCat("There is no majority, and node ", node.node_id(),
                      " has newer data than the voters. Save it with\n`fila cluster snapshot --local --server ",
                      Escape(AddressOf(node)),
                      " FILE`.\nThen restore that file on nodes whose `peers` list only voters.\n");
}

std::string MajorityAdviceOf(const v1::GetClusterStatusResponse& status) {
  const auto votes = [](const v1::Member& member) {
    return member.reachable() && member.role() != v1::MEMBER_ROLE_BLANK;
  };
  const auto voters = std::count_if(status.members().begin(), status.members().end(), votes);
  if (status.leader_id() != 0 || status.set_aside() || voters > status.members_size() / 2) return "";
  // The real cluster may have other voters by now. Starting the missing ones would then begin a second history.
  const auto leads_alone = [](const v1::Member& member) {
    return member.data_verdict() == v1::DATA_VERDICT_MAY_LEAD_ALONE;
  };
  const bool removed = NodeIn(status, status.node_id()).membership() == v1::MEMBERSHIP_REMOVED;
  if (removed || std::ranges::any_of(status.members(), leads_alone)) return "";
  const auto has_log = [](const v1::Member& member) { return member.prepared_index() > 0; };
  if (std::ranges::any_of(AllNodes(status), has_log)) {
    if (status.recovery_source_id() != 0) return "";  // the node's warning says what to do
    if (!status.lineage().empty() && !std::ranges::all_of(status.members(), &v1::Member::reachable)) {
      const char* if_lost = NodeIn(status, status.node_id()).standby()
                                ? "If their region is lost, see \"Fail over\" in the manual's page on standbys.\n"
                                : "If their disks are lost, start them with empty ones, and look here again.\n";
      return absl::StrCat("There is no majority: start the missing nodes, or mend the links to them.\n", if_lost);
    }
    const v1::Member fullest = std::ranges::max(AllNodes(status), {}, &v1::Member::prepared_index);
    const auto has_less = [&](const v1::Member& voter) { return voter.prepared_index() < fullest.prepared_index(); };
    if (std::ranges::all_of(status.members(), has_less)) return AdviceToSave(fullest);
    return "There is no majority: start the missing nodes. If their disks are lost, save the tasks\n"
           "with `fila cluster snapshot --local FILE`. Then stop all nodes, move their data\n"
           "directories away, and start them with `--restore FILE`.\n";
  }
  if (std::ranges::none_of(status.members(), IsWiped)) return "";
  return "There is no majority: start the missing nodes. If all disks are lost, stop all nodes,\n"
         "move their data directories away, and start them with `--restore` and your last backup.\n";
}

// What the operator must know about the cluster as a whole.
std::string AdviceOf(const v1::GetClusterStatusResponse& status, const Console& console) {
  std::string advice = NonVoterAdviceOf(status);
  for (const std::string& warning : status.warnings()) {
    absl::StrAppend(&advice, Painter(console).Line("warning: " + Escape(warning), Ink::kYellow), "\n");
  }
  if (!status.restore_problem().empty()) {
    absl::StrAppend(&advice, "node ", status.node_id(), ": ", Escape(status.restore_problem()), "\n");
  }
  return advice;
}

// Fits in 80 columns. A node's condition is a sentence, so it gets its own line.
std::string NodesOf(const Seen& seen, const Console& console) {
  const Painter painter(console);
  const uint64_t newest = NewestOf(seen.status);
  std::vector<std::vector<std::string>> rows = {
      {"node", "address", "role", "reachable", "lag", "clock offset", "version"}};
  std::vector<Ink> inks;
  std::string conditions;
  for (const v1::Member& member : AllNodes(seen.status)) {
    // Nothing is known about a silent node: it has no role, and its zeros mean nothing.
    const bool heard = member.role() != v1::MEMBER_ROLE_UNSPECIFIED;
    const std::string address = AddressOf(member).empty() ? "-" : AddressOf(member);
    rows.push_back({absl::StrCat(member.node_id()), address, RoleOf(member), ReachOf(member),
                    heard ? absl::StrCat(newest - member.committed_index()) : "-", ClockOf(member),
                    member.version().empty() ? "-" : member.version()});
    inks.push_back(InkOf(member));
    if (member.condition().empty()) continue;
    std::string condition = absl::StrCat("node ", member.node_id(), ": ", Escape(member.condition()));
    if (!seen.sides.empty()) condition = std::string(absl::StripSuffix(condition, absl::StrCat(". ", kCompareSides)));
    absl::StrAppend(&conditions, painter.Line(condition, Ink::kYellow), "\n");
  }
  return absl::StrCat(painter.Table(std::move(rows), inks), conditions, AdviceOf(seen.status, console),
                      seen.sides.empty() ? MajorityAdviceOf(seen.status) : DescribeSides(seen.sides));
}

// Such as "+35/s": how fast the number of tasks grows. "-" if the queue did not exist before.
std::string GrowthOf(const v1::QueueSummary& queue, const Seen& seen, const Seen& before) {
  if (!before.queues.ok() || seen.at <= before.at) return "-";
  for (const v1::QueueSummary& old : before.queues->queues()) {
    if (old.queue() != queue.queue()) continue;
    const double more = static_cast<double>(TasksOf(queue)) - static_cast<double>(TasksOf(old));
    return absl::StrFormat("%+d/s", std::llround(more / absl::ToDoubleSeconds(seen.at - before.at)));
  }
  return "-";
}

Ink InkOf(v1::HealthLevel level) {
  if (level == v1::HEALTH_LEVEL_CRITICAL) return Ink::kRed;
  if (level == v1::HEALTH_LEVEL_WARNING) return Ink::kYellow;
  return level == v1::HEALTH_LEVEL_GOOD ? Ink::kGreen : Ink::kPlain;
}

std::string HealthOf(const Seen& seen, const Console& console) {
  const Painter painter(console);
  std::string text;
  for (const Graded& line : HealthLines(seen.health))
    absl::StrAppend(&text, painter.Line(line.text, InkOf(line.level)), "\n");
  return text;
}

// The queues, as far as the answering node has applied the log. `before`: an earlier look, or null.
std::string QueuesOf(const Seen& seen, const Seen* before, const Console& console) {
  const v1::ListQueuesResponse& queues = *seen.queues;
  if (queues.queues().empty()) return "no queues yet\n";
  std::vector<std::vector<std::string>> rows = {
      {"queue", "ready", "leased", "delayed", "dead", "oldest", "workers", "retrying"}};
  if (before != nullptr) rows[0].push_back("growth");
  // Troubled queues come first, because a terminal or kQueuesMax can cut the list.
  const std::vector<Graded> troubled = TroubledQueues(seen.health);
  const auto rank = [&](const v1::QueueSummary& queue) {
    return std::ranges::find(troubled, queue.queue(), &Graded::text);
  };
  std::vector<v1::QueueSummary> listed = seen.beyond;
  listed.insert(listed.end(), queues.queues().begin(), queues.queues().end());
  std::ranges::stable_sort(listed, {}, rank);
  std::vector<Ink> inks;
  for (const v1::QueueSummary& queue : listed) {
    const bool paused = queue.deliveries_paused() || queue.enqueues_paused();
    rows.push_back({absl::StrCat(queue.queue(), paused ? " (paused)" : ""), absl::StrCat(queue.ready()),
                    absl::StrCat(queue.leased()), absl::StrCat(queue.delayed()), absl::StrCat(queue.dead()),
                    queue.ready() > 0 ? Age(queue.oldest_age()) : "-",
                    queue.has_workers() ? absl::StrCat(queue.workers()) : "?",
                    queue.has_retrying() ? absl::StrCat(queue.retrying()) : "?"});
    if (before != nullptr) rows.back().push_back(GrowthOf(queue, seen, *before));
    inks.push_back(rank(queue) == troubled.end() ? Ink::kPlain : InkOf(rank(queue)->level));
  }
  std::string text = Painter(console).Table(std::move(rows), inks);
  if (!queues.next_page_token().empty()) absl::StrAppend(&text, "(more: fila queue list)\n");
  const uint64_t newest = NewestOf(seen.status);
  if (newest > queues.index() + kLagShownMin) {
    absl::StrAppend(&text, "(as of index ", queues.index(), ": the node asked is ", newest - queues.index(),
                    " entries behind)\n");
  }
  return text;
}

// A page token is the name of the page's first queue.
void AddTroubledBeyond(client::Client& client, Seen* seen) {
  if (!seen->queues.ok() || seen->queues->next_page_token().empty()) return;
  for (const Graded& name : TroubledQueues(seen->health)) {
    if (name.text < seen->queues->next_page_token()) continue;
    v1::ListQueuesRequest request;
    request.set_page_size(1);
    request.set_page_token(name.text);
    const auto page = client.ListLocalQueues(std::move(request));
    if (!page.ok() || page->queues().empty() || page->queues(0).queue() != name.text) return;
    seen->beyond.push_back(page->queues(0));
    if (seen->beyond.size() == kQueuesBeyondMax) return;
  }
}

absl::StatusOr<Seen> Look(const Common& common, client::Client& client) {
  auto status = client.GetClusterStatus();
  if (!status.ok()) return status.status();
  v1::ListQueuesRequest request;
  request.set_page_size(kQueuesMax);
  std::vector<Side> sides = FindSides(common, *status);
  Seen seen{.status = *std::move(status),
            .queues = client.ListLocalQueues(std::move(request)),
            .at = absl::Now(),
            .sides = std::move(sides),
            .health = client.GetHealth({})};
  if (common.format != Format::kJson) AddTroubledBeyond(client, &seen);
  return seen;
}

// The complete output.
std::string Describe(const Seen& seen, const Seen* before, Format format, const Console& console) {
  const v1::GetClusterStatusResponse& status = seen.status;
  if (format == Format::kJson) {
    nlohmann::ordered_json json = ToJson(status);
    json["queues"] = seen.queues.ok() ? ToJson(*seen.queues)["queues"] : nlohmann::ordered_json::array();
    json["more_queues"] = seen.queues.ok() && !seen.queues->next_page_token().empty();
    json["sides"] = SidesToJson(seen.sides);
    json["health"] = seen.health.ok() ? ToJson(*seen.health) : nlohmann::ordered_json();
    return Print(json) + "\n";
  }
  const std::string leader = status.leader_id() == 0 ? "none" : absl::StrCat("node ", status.leader_id());
  const std::string heading =
      absl::StrCat("leader ", leader, "  epoch ", status.epoch().empty() ? "-" : status.epoch(), "  committed index ",
                   status.commit_index(), "  (as node ", status.node_id(), " sees it)");
  const char* origin = status.restored() ? "this cluster was restored from a backup\n" : "";
  const std::string_view why(seen.queues.status().message().data(), seen.queues.status().message().size());
  return absl::StrCat(Painter(console).Line(heading, status.leader_id() == 0 ? Ink::kRed : Ink::kPlain), "\n", origin,
                      RatesOf(status.rates()), "\n\n", HealthOf(seen, console), "\n", NodesOf(seen, console), "\n",
                      seen.queues.ok() ? QueuesOf(seen, before, console) : absl::StrCat("queues: ", Escape(why), "\n"));
}

// The first `columns` visible characters of a line. Colour codes take no room.
std::string Cut(const std::string& line, size_t columns) {
  size_t shown = 0;
  bool escape = false;
  for (size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    escape = escape || c == '\033';
    const bool begins = !escape && (static_cast<unsigned char>(c) & 0xC0) != 0x80;
    if (begins && ++shown > columns) return line.substr(0, i) + kColourOff;
    if (escape && c == 'm') escape = false;
  }
  return line;
}

// Draws `text` over the current contents of the terminal, without flicker. Cuts off what does not fit.
std::string Frame(const std::string& text) {
  winsize size = {};
  const bool known = ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0;
  const size_t rows = known && size.ws_row > 2 ? size.ws_row : SIZE_MAX;
  const size_t columns = known && size.ws_col > 0 ? size.ws_col : SIZE_MAX;
  std::vector<std::string> lines = absl::StrSplit(absl::StripSuffix(text, "\n"), '\n');
  if (lines.size() >= rows) {
    const size_t left_out = lines.size() - (rows - 2);
    lines.resize(rows - 2);
    lines.push_back(absl::StrCat("(", left_out, " more lines; \"fila status\" shows all)"));
  }
  std::string frame = kToTop;
  for (const std::string& line : lines) absl::StrAppend(&frame, Cut(line, columns), kClearRest, "\n");
  return frame + kClearBelow;
}

// Looks once, and returns the complete output.
using StatusText = std::function<absl::StatusOr<std::string>()>;

int Watch(const Common& common, const StatusText& look, StopSignals& signals, Console& console) {
  std::mutex mutex;
  std::condition_variable changed;
  bool stopped = false;
  signals.OnStop([&] {
    std::lock_guard lock(mutex);
    stopped = true;
    changed.notify_one();
  });
  const bool redraw =
      common.format == Format::kPeople && console.out_is_terminal && EnvironmentVariable("TERM") != "dumb";
  std::unique_lock lock(mutex);
  while (!stopped) {
    lock.unlock();
    const absl::StatusOr<std::string> text = look();
    if (text.ok()) {
      if (!Write(console.out, redraw ? Frame(*text) : *text).ok()) break;  // Run reports the error
    } else {
      if (redraw) console.out << kToTop << kClearBelow << std::flush;
      Fail(console, "status", text.status());
    }
    lock.lock();
    changed.wait_for(lock, kPeriod, [&] { return stopped; });
  }
  return kExitDone;
}

int RunStatus(const Common& common, const StatusSettings& settings, Console& console) {
  StopSignals signals;
  client::Client client(OptionsOf(common));
  std::optional<Seen> before;
  const StatusText look = [&]() -> absl::StatusOr<std::string> {
    if (!settings.group.empty()) return DescribeGroupStatus(client, settings.group, common.format);
    auto seen = Look(common, client);
    if (!seen.ok()) return seen.status();
    std::string text = Describe(*seen, before.has_value() ? &*before : nullptr, common.format, console);
    before = *std::move(seen);
    return text;
  };
  if (settings.repeat == StatusSettings::Repeat::kWatch) return Watch(common, look, signals, console);
  const absl::StatusOr<std::string> text = look();
  if (!text.ok()) return Fail(console, "status", text.status());
  console.out << *text << std::flush;
  return kExitDone;
}

}  // namespace

void DeclareStatus(Command fila) {
  auto& to = fila.New<StatusSettings>();
  const Command status = fila.Add("status", "show the nodes, the leader and the queues", to, RunStatus);
  status.Flag("--watch", to.repeat, StatusSettings::Repeat::kWatch, "refresh every second");
  status.Text("--group", to.group, "show only this group, in each queue that has it", NameProblem);
}

}  // namespace fila::cli
