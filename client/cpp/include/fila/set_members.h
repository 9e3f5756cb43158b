// Lists, cancels and redrives the members of a set (docs/guide/workflows.md).
#ifndef FILA_CLIENT_CPP_INCLUDE_FILA_SET_MEMBERS_H_
#define FILA_CLIENT_CPP_INCLUDE_FILA_SET_MEMBERS_H_

#include <functional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client.h"

namespace fila::client {

// Each function goes through all pages, and each page has the client's timeout. After an error, earlier pages stay
// done, and it is safe to call again. Thread-safe. The client must outlive it.
class SetMembers {
 public:
  // `set`: its name, or the id of its follow-up task.
  SetMembers(Client& client, std::string set) : client_(client), set_(std::move(set)) {}

  // Visits the members until `visit` returns false. The request needs no name.
  absl::Status List(v1::ListSetMembersRequest request, const std::function<bool(const v1::SetMember&)>& visit) const;
  // These return the sums of all pages.
  absl::StatusOr<v1::CancelSetMembersResponse> Cancel() const;
  absl::StatusOr<v1::RedriveSetMembersResponse> Redrive() const;

 private:
  Client& client_;
  const std::string set_;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_INCLUDE_FILA_SET_MEMBERS_H_
