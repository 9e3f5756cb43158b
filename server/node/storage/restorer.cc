#include "server/node/storage/restorer.h"

#include <cstdlib>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/text/quoted.h"
#include "fila/storage/v1/command.pb.h"
#include "server/node/base/fault.h"
#include "server/node/base/thread_name.h"

namespace fila::node {
namespace {

constexpr absl::Duration kPartTime = absl::Seconds(30);
constexpr absl::Duration kRetryPause = absl::Milliseconds(100);
// Clocks that agree this well leave the times of the tasks exactly as they were.
constexpr int64_t kShiftLeastUs = 250'000;

}  // namespace

Restorer::Restorer(std::unique_ptr<store::SnapshotFile> snapshot, OwnCalls::Submit submit,
                   std::function<ClockPair()> clocks, std::function<void(End, std::string)> ended)
    : snapshot_(std::move(snapshot)), calls_(std::move(submit)), clocks_(std::move(clocks)), ended_(std::move(ended)) {}

void Restorer::Start() {
  thread_ = std::thread([this] { Run(); });
}

void Restorer::Stop() {
  calls_.Stop();
  if (thread_.joinable()) thread_.join();
}

// Rule 17: since the snapshot, time has passed as the wall clocks say.
std::optional<int64_t> Restorer::FindShift() {
  ClockPair now = clocks_();
  for (; now.cluster_us == 0; now = clocks_()) {
    if (!calls_.Pause(kRetryPause)) return std::nullopt;
  }
  const ClockPair saved = {.cluster_us = snapshot_->header().cluster_time_us(),
                           .wall_us = snapshot_->header().wall_time_us()};
  const int64_t shift_us = now.cluster_us - saved.ClusterTimeAt(now.wall_us);
  return std::abs(shift_us) < kShiftLeastUs ? 0 : shift_us;
}

void Restorer::Run() {
  NameThisThread("fila:restore");
  const std::optional<int64_t> shift_us = FindShift();
  if (!shift_us) return;
  const storage::v1::SnapshotHeader& header = snapshot_->header();
  absl::StatusOr<std::string> rows = snapshot_->Next();
  for (uint64_t part = 0;; ++part) {
    if (!rows.ok()) EndByFault("restore", rows.status());
    absl::StatusOr<std::string> next = rows->empty() ? std::string() : snapshot_->Next();
    if (!next.ok()) EndByFault("restore", next.status());
    storage::v1::Command command;
    command.mutable_restore()->set_snapshot_id(header.snapshot_id());
    command.mutable_restore()->set_part(part);
    command.mutable_restore()->set_shift_us(*shift_us);
    command.mutable_restore()->set_rows(*std::move(rows));
    command.mutable_restore()->set_last(next->empty());
    for (bool there = false; !there;) {
      const std::optional<CallOutcome> outcome = calls_.Make(command.SerializeAsString(), kPartTime);
      if (!outcome) return;
      if (outcome->end != CallEnd::kDone) {
        if (!calls_.Pause(kRetryPause)) return;
        continue;
      }
      const storage::v1::RestoreOutcome& restored = outcome->result.restore();
      if (restored.refused()) return ended_(End::kRefused, "restore_refused reason=\"the cluster has other data\"");
      if (restored.complete()) {
        return ended_(End::kRestored,
                      absl::StrCat("restored snapshot=", header.snapshot_id(), " tasks=", header.tasks()));
      }
      there = restored.next_part() > part;
    }
    rows = std::move(next);
  }
}

}  // namespace fila::node
