#include "server/frontend/grpc/core/stored.h"

#include <algorithm>
#include <utility>

#include "common/text/quoted.h"
#include "server/common/tasks/set_states.h"
#include "server/frontend/grpc/core/read_call.h"

namespace fila::api {
namespace {

// What differs between the kinds.
template <typename Page>
struct StoredKind;

template <>
struct StoredKind<storage::v1::SchedulePage> {
  static constexpr auto kRead = &LocalReads::ListSchedules;
  static constexpr auto kNotFound = &ScheduleNotFound;
  static absl::StatusOr<storage::v1::SchedulePage> ReadOne(LocalReads& reads, const std::string& name, Tombstone) {
    absl::StatusOr<storage::v1::SchedulePage> page = reads.ListSchedules(name, 1);
    if (page.ok() && !page->schedules().empty() && page->schedules(0).name() != name) page->clear_schedules();
    return page;
  }
  static auto& ItemsOf(storage::v1::SchedulePage* page) { return *page->mutable_schedules(); }
  static const std::string& QueueOf(const storage::v1::ScheduleState& of) { return of.schedule().enqueue().queue(); }
};

// A set belongs to the queue of its follow-up.
template <>
struct StoredKind<storage::v1::SetPage> {
  static constexpr auto kRead = &LocalReads::ListSets;
  static constexpr auto kNotFound = &SetNotFound;
  static absl::StatusOr<storage::v1::SetPage> ReadOne(LocalReads& reads, const std::string& name, Tombstone tombstone) {
    absl::StatusOr<storage::v1::SetPage> page = reads.GetSet(name);
    if (page.ok() && tombstone == Tombstone::kHidden && std::ranges::any_of(page->sets(), IsTombstone)) {
      page->clear_sets();
    }
    return page;
  }
  static auto& ItemsOf(storage::v1::SetPage* page) { return *page->mutable_sets(); }
  static const std::string& QueueOf(const storage::v1::SetState& of) { return of.queue(); }
};

}  // namespace

template <typename Page>
grpc::Status Stored<Page>::Find(Backend* backend, const Permit& permit, const std::string& name, Page* found,
                                Tombstone tombstone) {
  using Kind = StoredKind<Page>;
  absl::StatusOr<Page> page = Kind::ReadOne(backend->reads(), name, tombstone);
  if (!page.ok()) return ReadError(page.status(), "");
  const auto& items = Kind::ItemsOf(&*page);
  if (items.empty()) return ToGrpcStatus(Kind::kNotFound(name));
  if (const Refusal refusal = permit.Check(Kind::QueueOf(items[0]))) {
    permit.LogDenied(Kind::QueueOf(items[0]));
    return ToGrpcStatus(*refusal);
  }
  *found = *std::move(page);
  return grpc::Status::OK;
}

template <typename Page>
grpc::Status Stored<Page>::FindToChange(Backend* backend, const Permit& permit, const std::string& name, Page* found,
                                        Tombstone tombstone) {
  using Kind = StoredKind<Page>;
  grpc::Status status = Find(backend, permit, name, found, tombstone);
  if (status.ok()) permit.Log(Kind::QueueOf(Kind::ItemsOf(found)[0]), " name=" + Quoted(name));
  return status;
}

template <typename Page>
grpc::Status Stored<Page>::List(Backend* backend, const Permit& permit, int size, Page* allowed, bool* more) {
  using Kind = StoredKind<Page>;
  absl::StatusOr<Page> page =
      (backend->reads().*Kind::kRead)(allowed->next(), *more ? static_cast<int>(kPageSizeMax) : size);
  if (!page.ok()) return ReadError(page.status(), "");
  if (!*more) allowed->set_index(page->index());
  *more = false;
  auto& items = Kind::ItemsOf(allowed);
  size_t bytes = allowed->ByteSizeLong();
  for (auto& item : Kind::ItemsOf(&*page)) {
    if (permit.Check(Kind::QueueOf(item)).has_value()) continue;
    if (items.size() == size || bytes >= kAnswerBytesMax / 2) {
      allowed->set_next(item.name());
      return grpc::Status::OK;
    }
    bytes += item.ByteSizeLong();
    *items.Add() = std::move(item);
  }
  allowed->set_next(permit.CoversAnyQueue() ? page->next() : "");
  *more = !allowed->next().empty() && !permit.CoversAllQueues();
  return grpc::Status::OK;
}

template struct Stored<storage::v1::SchedulePage>;
template struct Stored<storage::v1::SetPage>;

}  // namespace fila::api
