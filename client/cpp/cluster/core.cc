#include "client/cpp/cluster/core.h"

#include <string>
#include <utility>

#include "absl/strings/numbers.h"

namespace fila::client {
namespace {

std::string_view Find(const std::multimap<grpc::string_ref, grpc::string_ref>& metadata, const char* key) {
  const auto found = metadata.find(key);
  if (found == metadata.end()) return {};
  return {found->second.data(), found->second.size()};
}

}  // namespace

void Core::Stop() {
  if (std::exchange(stopped_, true)) return;
  stopping = true;
  loop.Hurry();
  cluster.Stop();
  gate.WaitEmpty();
  loop.Stop();
}

uint64_t Core::ReadMetadata(const std::shared_ptr<Node>& node, const grpc::ClientContext& context) {
  const auto& metadata = context.GetServerInitialMetadata();
  uint64_t lamport = 0;
  const std::string_view stamp = Find(metadata, "fila-lamport");
  if (!absl::SimpleAtoi(absl::string_view(stamp.data(), stamp.size()), &lamport)) lamport = 0;
  const std::string_view epoch = Find(metadata, "fila-epoch");
  if (!epoch.empty()) cluster.NoteEpoch(node, epoch);
  return clock.Observe(lamport);
}

}  // namespace fila::client
