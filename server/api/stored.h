// Reads schedules and sets for a caller. A call names them, and only the stored one says which queue it belongs to.
#ifndef FILA_SERVER_API_STORED_H_
#define FILA_SERVER_API_STORED_H_

#include <string>

#include "grpcpp/support/status.h"
#include "server/requests/backend.h"
#include "server/requests/permit.h"

namespace fila::api {

// `Page` is storage::v1::SchedulePage or SetPage. The functions block on the disk.
template <typename Page>
struct Stored {
  // Reads a page that has only the one with this name. Fails with NOT_FOUND or PERMISSION_DENIED.
  static grpc::Status Find(Backend* backend, const Permit& permit, const std::string& name, Page* found);
  // The same, and logs the call if its method is audited.
  static grpc::Status FindToChange(Backend* backend, const Permit& permit, const std::string& name, Page* found);
  // Reads up to `size` of them, and leaves out those of queues that the permit does not cover.
  static grpc::Status List(Backend* backend, const Permit& permit, const std::string& from, int size, Page* allowed);
};

extern template struct Stored<storage::v1::SchedulePage>;
extern template struct Stored<storage::v1::SetPage>;

}  // namespace fila::api

#endif  // FILA_SERVER_API_STORED_H_
