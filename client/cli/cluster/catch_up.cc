// `fila cluster catch-up`: moves cluster time forward to the nodes' clocks, after it has said what that ends (rule 17).
#include <istream>
#include <ostream>
#include <string>

#include "absl/strings/str_cat.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "common/proto/proto_time.h"
#include "common/text/values.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

struct CatchUpSettings {
  bool dry_run = false;
  bool force = false;
};

std::string StepOf(const v1::CatchUpClockResponse& response) {
  const absl::Duration step = absl::AbsDuration(FromProto(response.lag()));
  return absl::FormatDuration(absl::Floor(step + absl::Milliseconds(500), absl::Seconds(1)));
}

std::string DescribeEffect(const v1::CatchUpEffect& effect) {
  std::string text = absl::StrCat("  queue ", Escape(effect.queue()), "\n");
  const auto add = [&text](const char* what, uint64_t count, uint64_t early = 0) {
    if (count == 0) return;
    absl::StrAppend(&text, "    ", what, ": ", count);
    if (early != 0) absl::StrAppend(&text, " (", early, " too early, if added since it fell behind)");
    text += "\n";
  };
  add("tasks that become due", effect.due(), effect.due_early());
  add("tasks whose ttl ends", effect.expired(), effect.expired_early());
  add("dead letters that are dropped", effect.dead_dropped());
  add("tasks that leave the history", effect.history_dropped());
  add("ended tasks whose id and result are forgotten", effect.ids_forgotten());
  return text;
}

std::string DescribeCatchUp(const v1::CatchUpClockResponse& preview) {
  const absl::Duration lag = FromProto(preview.lag());
  if (lag == absl::ZeroDuration()) return "cluster time agrees with the nodes' clocks; there is nothing to do\n";
  if (lag < absl::ZeroDuration()) {
    return absl::StrCat("cluster time is ", StepOf(preview), " ahead of the nodes' clocks, and never goes back.\n",
                        "If the clocks are right, so are all times, and there is nothing to do.\n");
  }
  std::string effects;
  for (const v1::CatchUpEffect& effect : preview.queues()) effects += DescribeEffect(effect);
  if (preview.sets_forgotten() != 0) {
    absl::StrAppend(&effects, "  sets that are abandoned or forgotten: ", preview.sets_forgotten(),
                    " (an open set loses its follow-up task)\n");
  }
  if (preview.incomplete()) effects += "  and more; there was too much to count\n";
  return absl::StrCat("cluster time is ", StepOf(preview), " behind the nodes' clocks.\n",
                      "A catch-up makes all delays, ttls, retention times and dedup windows end that much sooner.\n",
                      "That is too early for those that began since it fell behind: such a task runs up to\n",
                      StepOf(preview), " before its deliver_at. Open sets are abandoned sooner too.\n",
                      effects.empty() ? "" : "This happens at once:\n", effects,
                      "Rate limits refill, and workers keep their leases.\n",
                      "A catch-up can't be undone. If older tasks can wait, you don't need one.\n");
}

bool UserAgrees(const Common& common, Console& console) {
  if (common.format == Format::kJson || !console.out_is_terminal || console.in_has_data) return false;
  console.out << "Catch up now? [y/N] " << std::flush;
  std::string answer;
  return std::getline(console.in, answer) && (answer == "y" || answer == "Y" || ParseSwitch(answer).value_or(false));
}

int RunCatchUp(const Common& common, const CatchUpSettings& settings, Console& console) {
  constexpr char kName[] = "cluster catch-up";
  client::Client client(OptionsOf(common));
  v1::CatchUpClockRequest request;
  request.set_validate_only(true);
  const auto preview = client.CatchUpClock(request);
  if (!preview.ok()) return Fail(console, kName, preview.status());
  const bool json = common.format == Format::kJson;
  const absl::Status shown = Write(console.out, json ? Print(ToJson(*preview)) + "\n" : DescribeCatchUp(*preview));
  if (!shown.ok()) return Fail(console, kName, shown);
  if (settings.dry_run || FromProto(preview->lag()) <= absl::ZeroDuration()) return kExitDone;
  if (!settings.force && !UserAgrees(common, console)) {
    return Fail(console, kName, absl::FailedPreconditionError("nothing was done; add --force to catch up"));
  }
  request.set_validate_only(false);
  *request.mutable_max_step() = preview->lag();  // the machine may have slept again while the question was open
  if (const auto done = client.CatchUpClock(request); !done.ok()) {
    return Fail(console, kName, done.status(), "it is safe to run this command again");
  }
  if (!json) console.out << "cluster time has caught up" << std::endl;
  return kExitDone;
}

}  // namespace

void DeclareCatchUp(Command cluster) {
  auto& to = cluster.New<CatchUpSettings>();
  const Command command =
      cluster.Add("catch-up", "move cluster time forward to the clocks, as after a pause; asks first", to, RunCatchUp);
  const Option dry_run = command.Flag("--dry-run", to.dry_run, "change nothing, only show what would become due");
  command.Flag("--force", to.force, "don't ask").Excludes(dry_run);
}

}  // namespace fila::cli
