// `fila group list`.
#include <ostream>

#include "absl/strings/str_cat.h"
#include "client/cli/json.h"
#include "client/cli/options.h"
#include "client/cli/output.h"
#include "client/cli/table.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

struct GroupListSettings {
  std::string queue;
  uint32_t limit = 100;
};

int RunGroupList(const Common& common, const GroupListSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  v1::ListGroupsRequest request;
  request.set_queue(settings.queue);
  request.set_max_groups(settings.limit);
  const auto listed = client.ListGroups(request);
  if (!listed.ok()) return FailNamed(console, "group list", listed.status());
  std::vector<std::vector<std::string>> rows = {{"group", "tasks", "ready", "in progress"}};
  for (const v1::GroupSummary& group : listed->groups()) {
    if (common.format == Format::kJson) console.out << Print(ToJson(group)) << '\n';
    rows.push_back({ForOut(console, group.group()), absl::StrCat(group.tasks()), absl::StrCat(group.ready()),
                    absl::StrCat(group.in_progress())});
  }
  if (common.format == Format::kPeople) console.out << (rows.size() == 1 ? std::string("no groups\n") : Table(rows));
  console.out.flush();
  if (listed->total_groups() > settings.limit) {
    console.err << "fila: these are the fullest of " << listed->total_groups() << " groups" << std::endl;
  }
  return kExitDone;
}

}  // namespace

void DeclareGroup(Command fila) {
  auto& to = fila.New<GroupListSettings>();
  const Command group = fila.Group("group", "show the groups of a queue");
  const Command list = group.Add("list", "show the groups that have tasks, the fullest first", to, RunGroupList);
  list.Queue("--queue,queue", to.queue, "queue [default]");
  list.Number("--limit", to.limit, "show at most this many [100]", 1, 1000);
}

}  // namespace fila::cli
