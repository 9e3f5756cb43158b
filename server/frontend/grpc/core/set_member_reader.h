// Reads the members of a set for a caller, who needs the method's permission for the set's queue and for theirs.
#ifndef FILA_SERVER_FRONTEND_GRPC_CORE_SET_MEMBER_READER_H_
#define FILA_SERVER_FRONTEND_GRPC_CORE_SET_MEMBER_READER_H_

#include <string>
#include <utility>

#include "fila/storage/v1/set.pb.h"
#include "grpcpp/support/status.h"
#include "server/frontend/shared/access/permit.h"
#include "server/frontend/shared/requests/backend.h"

namespace fila::api {

// A plain value.
class SetMemberReader {
 public:
  SetMemberReader(Backend* backend, Permit permit) : backend_(backend), permit_(std::move(permit)) {}

  // Blocks on the disk, and logs the call if its method is audited. The query's `from` is empty for the first page.
  // Fails rather than leave out a member that the caller may not see, or a follow-up would add up too few results.
  grpc::Status Read(const std::string& name, storage::v1::MemberQuery query, storage::v1::MemberPage* page) const;

 private:
  Backend* backend_;
  Permit permit_;
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CORE_SET_MEMBER_READER_H_
