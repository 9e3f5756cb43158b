#include "server/frontend/grpc/core/set_member_reader.h"

#include "server/frontend/grpc/core/read_call.h"
#include "server/frontend/grpc/core/stored.h"
#include "server/frontend/shared/requests/admin_validation.h"
#include "server/frontend/shared/requests/bounds.h"

namespace fila::api {

grpc::Status SetMemberReader::Read(const std::string& name, storage::v1::MemberQuery query,
                                   storage::v1::MemberPage* page) const {
  storage::v1::SetPage found;
  grpc::Status status = Stored<storage::v1::SetPage>::FindToChange(backend_, permit_, name, &found);
  if (!status.ok()) return status;
  const storage::v1::SetState& set = found.sets(0);
  if (!set.lists_members()) return ToGrpcStatus(SetHasOnlyCounts(name));
  if (query.from().empty()) query.add_from(set.number());
  if (query.from(0) != set.number()) return ToGrpcStatus(BadPageToken("page_token"));
  absl::StatusOr<storage::v1::MemberPage> read = backend_->reads().ListMembers(query);
  if (!read.ok()) return ReadError(read.status(), "");
  if (read->set_gone()) return ToGrpcStatus(SetNotFound(name));
  for (const storage::v1::FoundMember& member : read->members()) {
    const std::string& queue = member.membership().task().queue();
    if (Refusal refusal = permit_.Check(queue)) {
      permit_.LogDenied(queue);
      // The caller may not know that queue's name.
      refusal->message =
          "The set has a member in a queue for which you lack this call's permission. The node's log names it.";
      std::erase_if(refusal->metadata, [](const auto& entry) { return entry.first == "queue"; });
      return ToGrpcStatus(*refusal);
    }
  }
  *page = *std::move(read);
  return grpc::Status::OK;
}

}  // namespace fila::api
