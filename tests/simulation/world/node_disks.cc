// The part of Node that changes disks, and knows whose history the current one has.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/simulation/world/node.h"
#include "tests/simulation/world/world.h"

namespace fila::sim {
namespace {

constexpr char kOldCopy[] = "16 an older copy, and nothing else, is treated as wiped";

}  // namespace

bool Image::OfSoleVoter() const {
  const Metadata& metadata = disk.durable().metadata();
  const std::vector<Member>& voters = metadata.voters.index == 0 ? metadata.members : metadata.voters.members;
  return voters == std::vector<Member>{{.id = metadata.id, .incarnation = metadata.incarnation}};
}

bool Node::stray() const { return stray_ || world_->profile().many_histories; }

bool Node::wiped() {
  if (known_old_ || stray_) return true;
  const ProtocolChecks& checks = world_->checks();
  if (!checks.voters().HasId(id())) return false;
  wiped_ = wiped_ || !checks.IsMember(who_);
  if (!wiped_) return false;
  const LogIndex chosen = checks.chosen_last();
  const bool holds = chosen == 0 || disk_->durable().HashAt(chosen) == checks.ChosenHash(chosen);
  if (!holds || !checks.IsMember(who_)) return true;
  bool member = false;
  LogIndex admitted_at = 0;  // a replaced disk that came back was a member before
  for (const Configuration& config : disk_->durable().Configurations()) {
    const bool was_member = std::exchange(member, config.Has({id(), who_.incarnation}));
    if (member && !was_member) admitted_at = config.index;
  }
  wiped_ = !member || admitted_at > disk_->durable().metadata().configuration;
  return wiped_;
}

void Node::OnDurable(const Record& record) {
  NoteIncarnation();
  if (stray()) return;
  world_->checks().BecameDurable(who_, record, disk_->durable(),
                                 disk_->IntactLastIndex(store_->machine().applied().index));
}

void Node::Wipe() {
  old_ = {who_.incarnation, std::move(disk_), std::move(store_), std::move(copied_), !stray_ && !put_back_};
  who_.incarnation = world_->NewIncarnation();
  disk_ = std::make_unique<Disk>(id(), who_.incarnation, [this](const Record& record) { OnDurable(record); });
  if (Sabotaged(Sabotage::kStaleReads)) disk_->ReadStale();
  store_ = std::make_unique<StoreModel>(world_->profile().options.planted_bug);
  copied_.reset();
  wiped_ = clock_unsaved_ = true;
  stray_ = put_back_ = known_old_ = false;
}

void Node::SwapDisks() {
  std::swap(who_.incarnation, old_.incarnation);
  std::swap(disk_, old_.disk);
  std::swap(store_, old_.store);
  std::swap(copied_, old_.copied);
  old_.may_return = !std::exchange(put_back_, false);
  wiped_ = clock_unsaved_ = true;
}

std::shared_ptr<const Image> Node::TakeImage() const {
  const LogModel& log = disk_->durable();
  const auto leaves_one = [&log](const Configuration& voters) {
    return voters.members.size() == 1 && voters.index > log.metadata().voters.index;
  };
  if (stray_ || disk_->MayBeFaulty() || state_damaged() || std::ranges::any_of(log.Configurations(), leaves_one)) {
    return nullptr;
  }
  return std::make_shared<const Image>(CopyDisk());
}

Image Node::CopyDisk() const { return {.disk = disk_->Image(), .rows = store_->Flushed(), .copied = copied_}; }

bool Node::AllKnowIsOld(const Image& image) const {
  const LogModel& copy = image.disk.durable();
  const Member disk{.id = id(), .incarnation = copy.metadata().incarnation};
  const auto exposes = [&](const DiskClaim& claim) {
    const bool longer = std::pair(claim.accepted, claim.last_index) > std::pair(copy.accepted(), copy.last_index());
    return claim.member == disk && (longer || claim.promised > copy.promised());
  };
  return std::ranges::all_of(world_->nodes(), [&](const auto& other) {
    if (other->gone() && other->disk().written().metadata().cluster_id.empty()) return true;
    return other->id() == id() || std::ranges::any_of(other->disk().durable().metadata().claims, exposes);
  });
}

void Node::PutBack(const Image& image) {
  world_->Note(machine_, [] { return "has an older copy of its disk"; });
  stray_ = image.OfSoleVoter();
  const bool replaced = image.disk.incarnation() != world_->node(id()).who().incarnation;  // the others forget those
  known_old_ = !stray_ && !replaced && AllKnowIsOld(image);
  put_back_ = clock_unsaved_ = true;
  who_.incarnation = image.disk.incarnation();
  old_.may_return = old_.may_return && old_.incarnation != who_.incarnation;
  disk_ = std::make_unique<Disk>(image.disk);
  disk_->set_observer([this](const Record& record) { OnDurable(record); });
  store_ = std::make_unique<StoreModel>(world_->profile().options.planted_bug);
  store_->Install(image.rows);
  copied_ = image.copied;
  world_->checks().WentBack(who_);
}

void Node::PutInFromElsewhere(const Image& image) {
  PutBack(image);
  stray_ = true;
  known_old_ = false;
}

void Node::SurviveOtherCluster() {
  stray_ = true;
  Metadata metadata = disk_->written().metadata();
  metadata.cluster_id = "lost";
  for (const NodeId voter : next_peers_) {
    metadata.members.push_back({.id = voter, .incarnation = voter == id() ? who_.incarnation : Incarnation{2}});
  }
  disk_->Append({.position = 1, .record = WriteMetadata{std::move(metadata)}});
  disk_->SyncAll();
}

void Node::NoteRejoining() {
  const Metadata& metadata = disk_->written().metadata();
  const bool renewed = !put_back_ && metadata.WasOldCopy();
  if (!renewed || metadata.may_have_forked) return;
  stray_ = false;
  world_->Note(machine_, [] { return "is back in the history of the cluster"; });
}

void Node::CheckOldCopy(const Record& record) {
  const LogModel& log = disk_->written();
  if (log.metadata().incarnation != who_.incarnation) return;  // its new one is being synced
  const Member disk{.id = id(), .incarnation = who_.incarnation};
  const auto has_forgotten = [&](const auto& other) {
    const Metadata& known = other->disk().written().metadata();
    const bool removed = known.voters.index != 0 && !known.voters.HasId(id());
    return other->id() != id() && removed && std::ranges::count(known.claims, disk, &DiskClaim::member) == 0;
  };
  known_old_ = known_old_ && std::ranges::none_of(world_->nodes(), has_forgotten);
  const auto* write = std::get_if<WriteMetadata>(&record);
  if (write != nullptr && write->metadata.incarnation != who_.incarnation) {
    if (!put_back_) throw Violation(kOldCopy, absl::StrCat("node ", ToInt(id()), " distrusts a sound disk"));
  } else if (known_old_ && (write == nullptr || write->metadata.promised > log.promised())) {
    throw Violation(kOldCopy, absl::StrCat("node ", ToInt(id()), " promises or prepares with an older copy"));
  }
}

void Node::NoteIncarnation() {
  const Incarnation incarnation = disk_->durable().metadata().incarnation;
  if (std::exchange(who_.incarnation, incarnation) == incarnation) return;
  put_back_ = known_old_ = false;
  wiped_ = true;
}

}  // namespace fila::sim
