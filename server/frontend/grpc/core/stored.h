// Reads schedules and sets for a caller. A call names them, and only the stored one says which queue it belongs to.
#ifndef FILA_SERVER_FRONTEND_GRPC_CORE_STORED_H_
#define FILA_SERVER_FRONTEND_GRPC_CORE_STORED_H_

#include <string>

#include "grpcpp/support/status.h"
#include "server/frontend/shared/access/permit.h"
#include "server/frontend/shared/requests/backend.h"

namespace fila::api {

// Whether the tombstone of a set is found in its place.
enum class Tombstone { kHidden, kFound };

// `Page` is storage::v1::SchedulePage or SetPage. The functions block on the disk.
template <typename Page>
struct Stored {
  // Reads a page that has only the one with this name. Fails with NOT_FOUND or PERMISSION_DENIED.
  static grpc::Status Find(Backend* backend, const Permit& permit, const std::string& name, Page* found,
                           Tombstone tombstone = Tombstone::kHidden);
  // The same, and logs the call if its method is audited.
  static grpc::Status FindToChange(Backend* backend, const Permit& permit, const std::string& name, Page* found,
                                   Tombstone tombstone = Tombstone::kHidden);
  // Reads on from the page's `next`, and adds those of queues that the permit covers, up to `size` in all. `next` is a
  // name, so the page is complete only when the caller may see that one too. Until then, *more is true: call it again.
  static grpc::Status List(Backend* backend, const Permit& permit, int size, Page* allowed, bool* more);
};

extern template struct Stored<storage::v1::SchedulePage>;
extern template struct Stored<storage::v1::SetPage>;

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CORE_STORED_H_
