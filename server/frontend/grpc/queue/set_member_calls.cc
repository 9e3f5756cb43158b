// The calls of fila.v1.SetService that list, cancel and redrive a set's members.
#include <string>
#include <type_traits>
#include <utility>

#include "common/base/uuid.h"
#include "server/frontend/grpc/core/entry.h"
#include "server/frontend/shared/requests/set_plan.h"

namespace fila::api {
namespace {

using storage::v1::MemberQuery;

class MemberListing {
 public:
  MemberListing(SetMemberReader reader, const v1::ListSetMembersRequest& request, MemberQuery query,
                v1::ListSetMembersResponse* response)
      : reader_(std::move(reader)), request_(request), query_(std::move(query)), response_(response) {}

  grpc::Status Read(std::string* /*command*/) const {
    storage::v1::MemberPage page;
    if (grpc::Status status = reader_.Read(request_.name(), query_, &page); !status.ok()) return status;
    for (storage::v1::FoundMember& found : *page.mutable_members()) FillMember(&found, response_->add_members());
    response_->set_next_page_token(TokenOfMembers(page));
    response_->set_index(page.index());
    return grpc::Status::OK;
  }

 private:
  const SetMemberReader reader_;
  const v1::ListSetMembersRequest& request_;
  const MemberQuery query_;
  v1::ListSetMembersResponse* const response_;
};

// Reads a page of members, and then changes those.
template <typename Request, typename Response>
class ChangeOfMembers {
 public:
  ChangeOfMembers(SetMemberReader reader, const Request& request, MemberQuery query, Response* response)
      : reader_(std::move(reader)), request_(request), query_(std::move(query)), response_(response) {}

  grpc::Status Read(std::string* made) const {
    storage::v1::MemberPage page;
    if (grpc::Status status = reader_.Read(request_.name(), query_, &page); !status.ok()) return status;
    response_->set_next_page_token(TokenOfMembers(page));
    storage::v1::Command command;
    storage::v1::ChangeSetCommand* change = command.mutable_change_set();
    change->set_request_id(MakeUuid());
    storage::v1::SeenMembers* chosen = kCancels ? change->mutable_cancel() : change->mutable_redrive();
    for (const storage::v1::FoundMember& found : page.members()) {
      if (found.membership().task().queue_number() == 0) continue;  // an inner set that has no task yet
      storage::v1::SeenMember* seen = chosen->add_members();
      seen->set_set(found.set());
      seen->set_number(found.number());
      seen->set_queue_number(found.membership().task().queue_number());
    }
    if (!chosen->members().empty()) *made = command.SerializeAsString();
    return grpc::Status::OK;
  }

  grpc::Status Reply(const storage::v1::CommandResult& result) const {
    if (result.set().status() != storage::v1::SET_STATUS_OK) return ToGrpcStatus(Unreadable());
    if constexpr (kCancels) {
      response_->set_cancelled(result.set().changed());
      response_->set_spared(result.set().spared());
    } else {
      response_->set_redriven(result.set().changed());
    }
    return grpc::Status::OK;
  }

 private:
  static constexpr bool kCancels = std::is_same_v<Request, v1::CancelSetMembersRequest>;

  const SetMemberReader reader_;
  const Request& request_;
  const MemberQuery query_;
  Response* const response_;
};

template <typename Request, typename Response, storage::v1::MemberState kState>
void AddChangeOfMembers(const char* method, EntryService* service) {
  const auto plan = [](const Request& request, const ApiSettings& settings, MemberQuery* query) {
    return PlanChangeOfMembers(request.name(), request.page_token(), kState, settings, query);
  };
  service->OnSetMembers<ChangeOfMembers<Request, Response>, Request, MemberQuery, Response>(method, plan);
}

}  // namespace

void AddSetMemberMethods(EntryService* service) {
  service->OnSetMembers<MemberListing, v1::ListSetMembersRequest, MemberQuery, v1::ListSetMembersResponse>(
      "ListSetMembers", &PlanListSetMembers);
  AddChangeOfMembers<v1::CancelSetMembersRequest, v1::CancelSetMembersResponse, storage::v1::MEMBER_STATE_PENDING>(
      "CancelSetMembers", service);
  AddChangeOfMembers<v1::RedriveSetMembersRequest, v1::RedriveSetMembersResponse, storage::v1::MEMBER_STATE_DEAD>(
      "RedriveSetMembers", service);
}

}  // namespace fila::api
