#include "tests/chaos/fragile_cluster.h"

#include <signal.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tests/chaos/store_files.h"
#include "tests/integration/process.h"

namespace fila::chaos {
namespace {

constexpr char kPreload[] = "/libchaos_disk.so";
// The address sanitizer wants to be the first library. Ours passes each call on to it, so it misses nothing.
constexpr char kSanitizerOptions[] = "ASAN_OPTIONS=verify_asan_link_order=0";
// Under load, healthy nodes differ by a few entries.
constexpr uint64_t kLagMax = 200;
constexpr absl::Duration kStopPatience = absl::Seconds(30);
constexpr absl::Duration kFlushPatience = absl::Seconds(2);

// Exit codes.
constexpr int kStopped = 0;
constexpr int kStoppedWhileStarting = 128 + SIGTERM;
constexpr int kDiskFailed = 1;
constexpr int kNoRoomToStart = 2;

std::string LastLine(const std::string& path) {
  std::ifstream log(path);
  std::string last;
  for (std::string line; std::getline(log, line);) last = line;
  return last;
}

}  // namespace

FragileCluster::FragileCluster(int nodes, LinkKind kind, const std::string& filad, Started started) {
  std::vector<std::string> flags = {"--min_free_disk", "64MiB", "--journal_retain", "64MiB", "--max_attempts", "1000"};
  if (kind == LinkKind::kNamespaces) {
    auto links = std::make_unique<NamespaceLinks>(nodes);
    cluster_ = std::make_unique<testing::Cluster>(links->hosts());
    links_ = std::move(links);
    flags.push_back("--allow_insecure_bind");
  } else {
    cluster_ = std::make_unique<testing::Cluster>(nodes, testing::ClusterLinks::kProxied);
    links_ = std::make_unique<ProxyLinks>(cluster_.get());
  }
  cluster_->set_flags(flags);
  for (int id = 1; id <= nodes; ++id) {
    testing::WriteFile(FaultFile(id), std::string(1, static_cast<char>(DiskFault::kNone)));
    std::vector<std::string> prefix;
    if (kind == LinkKind::kNamespaces) prefix = NamespaceLinks::Enter(id);
    prefix.insert(prefix.end(),
                  {"/usr/bin/env", kSanitizerOptions, absl::StrCat("LD_PRELOAD=", testing::BinaryDirectory(), kPreload),
                   absl::StrCat(kDiskRoot, "=", cluster_->data_dir(id))});
    cluster_->set_prefix(id, std::move(prefix));
    if (!filad.empty()) cluster_->set_program(id, filad);
  }
  if (started == Started::kAll) cluster_->StartAll();
}

std::string FragileCluster::FaultFile(int id) const { return cluster_->data_dir(id) + kDiskFaultSuffix; }

void FragileCluster::BreakDisk(int id, DiskFault fault) {
  suffered_[id].broken_disk = true;
  SetDisk(id, fault);
}

void FragileCluster::FlushStore(int id) {
  grpc::ClientContext context;
  context.set_deadline(absl::ToChronoTime(absl::Now() + kFlushPatience));
  const auto stub = v1::ClusterService::NewStub(cluster_->api(id).channel());
  const auto snapshot = stub->CreateSnapshot(&context, v1::CreateSnapshotRequest());
  for (v1::CreateSnapshotResponse part; snapshot->Read(&part);) context.TryCancel();
  snapshot->Finish();
}

void FragileCluster::DamageStore(int id) {
  if (flipped_.has_value()) return;
  FlushStore(id);
  const size_t repairs = CountRepairs(cluster_->log(id));
  const std::string path = LargestTable(cluster_->data_dir(id));
  if (FlipMiddleByte(path)) flipped_ = {.id = id, .path = path, .repairs = repairs};
}

void FragileCluster::SetDisk(int id, DiskFault fault) {
  // Overwrites in place, because the node has the file mapped.
  std::ofstream(FaultFile(id), std::ios::in | std::ios::out).put(static_cast<char>(fault));
}

void FragileCluster::Stop(int id) {
  suffered_[id].stop = true;
  cluster_->process(id).Signal(SIGTERM);
}

void FragileCluster::RestartAll() {
  cluster_->KillAll();
  for (auto& [id, suffered] : suffered_) suffered.stop = false;  // the new processes got no SIGTERM
  cluster_->StartAll();
}

std::string FragileCluster::Heal() {
  std::string complaints;
  links_->Heal();
  for (int id = 1; id <= cluster_->size(); ++id) {
    SetDisk(id, DiskFault::kNone);
    cluster_->Resume(id);
  }
  for (int id = 1; id <= cluster_->size(); ++id) {
    testing::Process& process = cluster_->process(id);
    if (!process.running()) continue;  // killed
    const Suffered suffered = suffered_[id];
    const std::optional<int> code = process.Wait(suffered.stop ? kStopPatience : absl::ZeroDuration());
    const bool expected = suffered.stop && (code == kStopped || code == kStoppedWhileStarting);
    if (expected || (suffered.broken_disk && (code == kDiskFailed || code == kNoRoomToStart))) continue;
    if (code.has_value()) {
      const std::string last = LastLine(cluster_->log_path(id));
      absl::StrAppend(&complaints, "node ", id, " ended with exit code ", *code, " after: ", last, "; ");
    }
    if (!code.has_value() && suffered.stop) absl::StrAppend(&complaints, "node ", id, " does not stop; ");
  }
  had_broken_disk_.clear();
  for (const auto& [id, suffered] : std::exchange(suffered_, {})) {
    if (suffered.broken_disk) had_broken_disk_.insert(id);
  }
  cluster_->StartAll();
  return complaints;
}

std::string FragileCluster::AlarmsInLogs() const {
  std::string alarms;
  for (int id = 1; id <= cluster_->size(); ++id) {
    std::ifstream log(cluster_->log_path(id));
    for (std::string line; std::getline(log, line);) {
      const auto has = [&](const char* text) { return absl::StrContains(line, text); };
      if (!has("invariant_broken") && !has("Sanitizer") && !has("runtime error:")) continue;
      absl::StrAppend(&alarms, alarms.empty() ? "" : "\n  ", cluster_->log_path(id), ": ", line);
      break;
    }
  }
  return alarms;
}

void FragileCluster::StartAfterDiskFailure() {
  for (const int id : had_broken_disk_) {
    testing::Process& process = cluster_->process(id);
    if (process.running() && process.Wait(absl::ZeroDuration()) == kDiskFailed) cluster_->StartAll();
  }
}

std::string FragileCluster::WhyNotHealthy() {
  StartAfterDiskFailure();
  // A copy can have a file of the same name. And a file that has only forgotten rows is dropped unread.
  if (flipped_.has_value() && std::filesystem::exists(flipped_->path) &&
      CountRepairs(cluster_->log(flipped_->id)) == flipped_->repairs) {
    return absl::StrCat(flipped_->path, " is still damaged");
  }
  flipped_.reset();
  uint32_t leader = 0;
  uint64_t newest = 0;
  uint64_t oldest = UINT64_MAX;
  for (int id = 1; id <= cluster_->size(); ++id) {
    v1::GetClusterStatusResponse status;
    if (!cluster_->api(id).Status(&status).ok()) return absl::StrCat("node ", id, " does not answer");
    if (status.leader_id() == 0) return absl::StrCat("node ", id, " knows no leader");
    if (leader != 0 && status.leader_id() != leader) return "the nodes follow different leaders";
    leader = status.leader_id();
    newest = std::max(newest, status.commit_index());
    oldest = std::min(oldest, status.commit_index());
    for (const v1::Member& member : status.members()) {
      if (!member.reachable()) return absl::StrCat("node ", id, " does not reach node ", member.node_id());
      // TCP takes a while to notice a repaired link. Until then, the next fault would be a second one.
      if (member.relay_id() != 0) return absl::StrCat("node ", id, " has no direct link to node ", member.node_id());
      if (!member.condition().empty()) return absl::StrCat("node ", member.node_id(), ": ", member.condition());
    }
  }
  return newest - oldest <= kLagMax ? "" : "a node is behind";
}

}  // namespace fila::chaos
