// How a node reports a damaged store, and replaces a store with a copy.

#include <array>
#include <utility>

#include "common/text/quoted.h"
#include "server/common/log.h"
#include "server/node/base/fault.h"
#include "server/node/node.h"

namespace fila::node {

void Node::WatchStore() {
  store_->WatchLag([this](bool behind) { inbox_.PushOwn(replica::StoreLag{.behind = behind}); });
  store_->WatchDamage([this](const store::Damage& damage) {
    if (alone() && damage.unusable()) {
      EndByFault("store",
                 absl::DataLossError(damage.reason + ". The store is damaged, and a single node has no peer to "
                                                     "copy it from. Its data stays as it is: restore a backup"));
    }
    LOG(ERROR) << "store_damaged reason=" << Quoted(damage.reason) << " next="
               << Quoted(alone() ? "a single node has no peer to copy from: drain the queues, or restore a backup"
                                 : "this node keeps its data until it has a copy from a healthy node");
    store_unusable_ = damage.unusable();
    inbox_.PushOwn(replica::StateDamaged{.unusable = damage.unusable()});
  });
}

void Node::InstallState() {
  store::Damage damage = store_->damage();
  if (const absl::Status status = states_->Install(); !status.ok()) EndByFault("store", status);
  NoteRestoreState();
  NoteUpgrade();
  clocks_.LoadDates();
  survey_.OnStateReplaced();
  const LeaseNews gap{.kind = LeaseNews::kGap};
  lease_news().Publish({&gap, 1});
  store_unusable_ = false;
  ends().Publish(std::array{EndKey::kAny});
  const queue::AppliedState state = store_->applied();
  if (damage.found()) {
    LOG(WARNING) << "store_repaired index=" << state.index;
    ++store_repairs_;
    verifier_.OnRepaired(state.index, std::move(damage.reason));
  }
  inbox_.PushOwn(replica::StateInstalled{.state = state});
  WatchStore();  // only now, because StateInstalled ends the damage that was reported before it
}

}  // namespace fila::node
