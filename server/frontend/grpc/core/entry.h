// The one way into the services of fila.v1. Every call notes its arrival, checks its request, is authorized by the
// table in access/methods.h, and is refused at the first step that fails. Only then does its handler run.
//
// Some calls learn their queue later (IsCheckedLater). Their handlers get no Arrival, and so no way to the node that
// skips the check. If such a method is added with Unary or ServerStream, all its calls are refused.
#ifndef FILA_SERVER_FRONTEND_GRPC_CORE_ENTRY_H_
#define FILA_SERVER_FRONTEND_GRPC_CORE_ENTRY_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

#include "server/frontend/grpc/core/allowed_queues.h"
#include "server/frontend/grpc/core/call.h"
#include "server/frontend/grpc/core/command_step.h"
#include "server/frontend/grpc/core/method_table.h"
#include "server/frontend/grpc/core/read_call.h"
#include "server/frontend/grpc/core/set_member_reader.h"
#include "server/frontend/grpc/core/stored.h"
#include "server/frontend/grpc/core/stream_gate.h"
#include "server/frontend/grpc/core/wait_call.h"
#include "server/frontend/shared/access/audit_text.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/enqueue_plan.h"
#include "server/frontend/shared/requests/validation.h"

namespace fila::api {

// The IP address of a call's client, also of one that came over HTTP.
std::string CallerAddress(const grpc::CallbackServerContext& context);
std::string CallerAddress(const Arrival& arrival);

// Whether a call is refused if its deadline leaves the cluster no time to answer.
enum class Deadline { kChecked, kIgnored };

// For a request that needs no check.
using NoPlan = std::monostate;

// For a read of a set, which can wait for its end.
struct StoredWait {
  absl::Duration wait;
  EndKey key = EndKey::kAny;
};

// Checks a request, and fills in what its handler needs.
template <typename Request, typename Plan>
using Planner = std::type_identity_t<Refusal (*)(const Request&, const ApiSettings&, Plan*)>;

// A gRPC service that has only the methods which are added to it, before the server starts. Handlers never block, and
// their request lives until the call ends. `env` outlives the service.
class EntryService final : public MethodTable {
 public:
  EntryService(ApiEnv* env, std::string name) : MethodTable(std::move(name)), env_(env) {}

  // `planner` can be null.
  template <typename Request, typename Plan, typename Response>
  void Unary(const char* method, Planner<Request, Plan> planner,
             grpc::ServerUnaryReactor* (*handler)(const Arrival&, const Request&, Plan&&, Response*),
             Deadline deadline = Deadline::kChecked) {
    AddThrough<Request, Plan, Response>(method, DoorOf(method, deadline), planner, handler);
  }

  // The same for a handler that has state.
  template <typename Request, typename Plan, typename Response>
  void Unary(const char* method, Planner<Request, Plan> planner,
             std::function<grpc::ServerUnaryReactor*(const Arrival&, const Request&, Plan&&, Response*)> handler) {
    AddThrough<Request, Plan, Response>(method, DoorOf(method, Deadline::kChecked), planner, std::move(handler));
  }

  // For a method that is one command. The HTTP API can also call it directly, so `handler` must do without a context.
  template <typename Request, typename Plan, typename Response>
  void OneCommand(const char* method, Planner<Request, Plan> planner,
                  CommandStep (*handler)(const Arrival&, const Request&, Plan&&, Response*)) {
    const Door door = DoorOf(method, Deadline::kChecked);
    const auto start = [handler](const Arrival& arrival, const Request& request, Plan&& plan, Response* response) {
      return RunOverGrpc(arrival, handler(arrival, request, std::move(plan), response));
    };
    AddThrough<Request, Plan, Response>(method, door, planner, start);
    direct_methods_[name() + "." + method] = [door, planner, handler](
                                                 const HttpCaller& from, const google::protobuf::Message& message,
                                                 google::protobuf::Message* response, DirectDone done) {
      const auto& request = static_cast<const Request&>(message);
      Arrival arrival{.direct = &from};
      Plan plan{};
      Refusal refusal = Arrive(door, nullptr, &arrival);
      if (!refusal) refusal = Admit(door, request, planner, &plan, &arrival);
      if (refusal) return done(StatusOfRefusal(*door.env, *refusal), door.env->backend->leader());
      RunDirectly(arrival, handler(arrival, request, std::move(plan), static_cast<Response*>(response)),
                  std::move(done));
    };
  }

  // Those that were added with OneCommand.
  const DirectMethods& direct_methods() const { return direct_methods_; }

  // The next three are for schedules and sets. The entry reads them as in stored.h, and the handlers get only those
  // that the caller may use. They run on the thread for blocking reads, except for `answer`.

  // `fill` gets a page with only the one that the request names. It gets that again while the call waits for its end.
  template <typename Request, typename Page, typename Response>
  void GetStored(const char* method, Planner<Request, StoredWait> planner, Sight (*fill)(const Page&, Response*)) {
    const auto start = [fill](const Arrival& arrival, const Request& request, StoredWait&& plan, Response* response) {
      const auto look = [backend = arrival.env->backend, &request, fill, response](const Permit& permit) {
        Page page;
        const grpc::Status status = Stored<Page>::Find(backend, permit, request.name(), &page);
        return status.ok() ? fill(page, response) : Sight{.status = status};
      };
      if (plan.wait > absl::ZeroDuration()) {
        return StartWait(arrival, plan.wait, {.key = plan.key, .queue = std::nullopt, .look = look});
      }
      return ReadCall::Start(arrival, request.consistency(),
                             [look, permit = arrival.permit](std::string*) { return look(permit).status; });
    };
    AddThrough<Request, StoredWait, Response>(method, LaterDoorOf(method, Deadline::kChecked), planner, start);
  }

  // The plan is the size of the page. `complete` can read more about the items, which the caller may all see.
  template <typename Request, typename Size, typename Page, typename Response>
  void ListStored(const char* method, Planner<Request, Size> planner, void (*fill)(const Page&, Response*),
                  void (*complete)(LocalReads&, Response*) = nullptr) {
    const auto start = [fill, complete](const Arrival& arrival, const Request& request, Size&& size,
                                        Response* response) {
      const auto page = std::make_shared<Page>();
      const auto more = std::make_shared<bool>(false);
      const auto read = [arrival, &request, size = static_cast<int>(size), page, more, fill, complete,
                         response](std::string*) {
        if (!*more) page->set_next(request.page_token());
        grpc::Status status = Stored<Page>::List(arrival.env->backend, arrival.permit, size, page.get(), more.get());
        if (!status.ok() || *more) return status;
        fill(std::exchange(*page, {}), response);
        if (complete != nullptr) complete(arrival.env->backend->reads(), response);
        return status;
      };
      return ReadCall::StartView(arrival, request.consistency(), response, read, [more] { return *more; });
    };
    AddThrough<Request, Size, Response>(method, LaterDoorOf(method, Deadline::kChecked), planner, start);
  }

  // `make` gets a page with only the one that the request names, and makes the command. `answer` gets its result.
  // The plan can be a Tombstone.
  template <typename Request, typename Plan, typename Page, typename Response>
  void ChangeStored(const char* method, Planner<Request, Plan> planner,
                    grpc::Status (*make)(const Page&, const Plan&, storage::v1::Command*),
                    grpc::Status (*answer)(const Request&, const Plan&, const storage::v1::CommandResult&, Response*)) {
    const auto start = [make, answer](const Arrival& arrival, const Request& request, Plan&& plan, Response* response) {
      const auto read = [arrival, &request, plan, make](std::string* made) {
        Page page;
        storage::v1::Command command;
        Tombstone tombstone = Tombstone::kHidden;
        if constexpr (std::is_same_v<Plan, Tombstone>) tombstone = plan;
        grpc::Status status =
            Stored<Page>::FindToChange(arrival.env->backend, arrival.permit, request.name(), &page, tombstone);
        if (status.ok()) status = make(page, plan, &command);
        if (status.ok()) *made = command.SerializeAsString();
        return status;
      };
      const auto reply = [&request, plan, answer, response](const storage::v1::CommandResult& result) {
        return answer(request, plan, result, response);
      };
      return ReadCall::Start(arrival, v1::READ_CONSISTENCY_LINEARIZABLE, read, reply);
    };
    AddThrough<Request, Plan, Response>(method, LaterDoorOf(method, Deadline::kChecked), planner, start);
  }

  // For the members of a set, which can be in any queue. `Call` is made from the caller's SetMemberReader, the request,
  // the plan and the response. Its `Read` and `Reply` are as in ReadCall; one without `Reply` is a view.
  template <typename Call, typename Request, typename Plan, typename Response>
  void OnSetMembers(const char* method, Planner<Request, Plan> planner) {
    const auto start = [](const Arrival& arrival, const Request& request, Plan&& plan, Response* response) {
      const auto call = std::make_shared<Call>(SetMemberReader(arrival.env->backend, arrival.permit), request,
                                               std::move(plan), response);
      const auto read = [call](std::string* command) { return call->Read(command); };
      if constexpr (requires { request.consistency(); }) {
        return ReadCall::StartView(arrival, request.consistency(), response, read);
      } else {
        const auto reply = [call](const storage::v1::CommandResult& result) { return call->Reply(result); };
        return ReadCall::Start(arrival, v1::READ_CONSISTENCY_LINEARIZABLE, read, reply);
      }
    };
    AddThrough<Request, Plan, Response>(method, LaterDoorOf(method, Deadline::kChecked), planner, start);
  }

  // A read across queues. `Search` is made from the caller's AllowedQueues, the request, the plan and the response. Its
  // `Step` runs on the thread for blocking reads, until it returns false or the store fails.
  template <typename Search, typename Request, typename Plan, typename Response>
  void AcrossQueues(const char* method, Planner<Request, Plan> planner) {
    AddThrough<Request, Plan, Response>(method, LaterDoorOf(method, Deadline::kChecked), planner,
                                        &StartSearch<Search, Request, Plan, Response>);
  }

  // The same if the request has `all_queues`. Otherwise its queue is checked at once, and `handler` runs as for Unary.
  template <typename Search, typename Request, typename Plan, typename Response>
  void InOneOrAllQueues(const char* method, Planner<Request, Plan> planner,
                        grpc::ServerUnaryReactor* (*handler)(const Arrival&, const Request&, Plan&&, Response*)) {
    const auto start = [handler](const Arrival& arrival, const Request& request, Plan&& plan, Response* response) {
      const auto chosen = request.all_queues() ? &StartSearch<Search, Request, Plan, Response> : handler;
      return chosen(arrival, request, std::move(plan), response);
    };
    AddThrough<Request, Plan, Response>(method, LaterDoorOf(method, Deadline::kChecked), planner, start);
  }

  // A stream of responses to one request. `Call::Start` is the handler.
  template <typename Call, typename Request, typename Response>
  void ServerStream(const char* method, Deadline deadline) {
    using Reactor = grpc::ServerWriteReactor<Response>;
    AddServerStream<Request, Response>(
        method, [door = DoorOf(method, deadline)](Context* context, const Received<Request>* request) {
          return Open<Reactor, Call>(door, context, *request);
        });
  }

  // Streams in both directions. `Call::Start` is the handler, and gets a StreamGate.
  template <typename Call, typename Response>
  void BidiStream(const char* method) {
    using Reactor = grpc::ServerBidiReactor<grpc::ByteBuffer, Response>;
    AddBidiStream<Response>(method, [door = LaterDoorOf(method, Deadline::kIgnored)](Context* context) {
      return Open<Reactor, Call>(door, context, Received<NoPlan>());
    });
  }

 private:
  // What the calls of one method share.
  struct Door {
    ApiEnv* env;
    const MethodRule* rule;
    Deadline deadline;
  };

  template <typename Reactor>
  struct RefusedStream final : Reactor {
    explicit RefusedStream(const Error& error) { this->Finish(ToGrpcStatus(error)); }
    void OnDone() override { delete this; }
  };

  // For a handler that gets the node. It has no rule, and so admits nobody, if the method's scope IsCheckedLater.
  Door DoorOf(const char* method, Deadline deadline) const;
  // For the other handlers.
  Door LaterDoorOf(const char* method, Deadline deadline) const;
  // Answers the large enqueues that find no room; see large_enqueues.h. Their requests are not parsed, so
  // `counted_bytes` are those that the method's planner is sure to count towards max_request_bytes.
  static grpc::ServerUnaryReactor* RefuseLarge(const Door& door, Context* context, size_t counted_bytes,
                                               const std::optional<connections::Unparsed>& problem);
  // Reads the call's metadata, or without a context its direct caller. Refuses unknown callers, and calls whose
  // deadline is too near.
  static Refusal Arrive(const Door& door, Context* context, Arrival* arrival);
  // As Permit::LogDenied. Looks up the caller's address first, which Arrive does only for audited calls.
  static void LogDenied(Arrival* arrival, std::optional<std::string_view> queue);
  // For a batch whose tasks name their queues. It logs the first one that is denied.
  static QueueCheck CheckOfOwnQueues(Arrival* arrival);
  // A part with a forbidden next task fails alone. It logs the first one.
  static void RefuseDeniedParts(const v1::SettleRequest& request, SettlePlan* plan, Arrival* arrival);

  template <typename Search, typename Request, typename Plan, typename Response>
  static grpc::ServerUnaryReactor* StartSearch(const Arrival& arrival, const Request& request, Plan&& plan,
                                               Response* response) {
    const auto failure = std::make_shared<absl::Status>();
    const auto search = std::make_shared<Search>(AllowedQueues(arrival.env->backend, arrival.permit, failure.get()),
                                                 request, std::forward<Plan>(plan), response);
    const auto more = std::make_shared<bool>(false);
    const auto read = [search, failure, more](std::string*) {
      *more = search->Step();
      return failure->ok() ? grpc::Status::OK : ReadError(*failure, "");
    };
    return ReadCall::StartInPages(arrival, request.consistency(), read, [more] { return *more; });
  }

  template <typename Request, typename Plan, typename Response, typename Start>
  void AddThrough(const char* method, const Door& door, Planner<Request, Plan> planner, Start start) {
    const auto enter = [=](Context* context, const Received<Request>* request, Response* response) {
      Arrival arrival;
      Plan plan{};
      if (const Refusal refusal = Enter(door, context, *request, planner, &plan, &arrival)) {
        return Refuse(arrival, *refusal);
      }
      return start(arrival, request->message, std::move(plan), response);
    };
    if constexpr (std::is_same_v<Plan, EnqueuePlan> || std::is_same_v<Plan, CompletionPlan> ||
                  std::is_same_v<Plan, SettlePlan>) {
      const auto refuse = [door](Context* context, const Dropped<Request>* request, grpc::ByteBuffer*) {
        // Only Enqueue counts every byte. In a batch or a completion, an oversized payload or result does not count.
        const size_t counted_bytes = std::is_same_v<Request, v1::EnqueueRequest> ? request->bytes : 0;
        return RefuseLarge(door, context, counted_bytes, request->problem);
      };
      AddUnaryInTurns<Request, Response>(method, enter, &env_->large_enqueues, refuse);
    } else {
      AddUnary<Request, Response>(method, enter);
    }
  }

  template <typename Request, typename Plan>
  static Refusal Enter(const Door& door, Context* context, const Received<Request>& received,
                       Planner<Request, Plan> planner, Plan* plan, Arrival* arrival) {
    if (Refusal refusal = Arrive(door, context, arrival)) return refusal;
    if (received.problem) return BadRequest(*received.problem);
    return Admit(door, received.message, planner, plan, arrival);
  }

  // Checks the request of a call that has arrived, and then its caller's permissions.
  template <typename Request, typename Plan>
  static Refusal Admit(const Door& door, const Request& request, Planner<Request, Plan> planner, Plan* plan,
                       Arrival* arrival) {
    if constexpr (std::is_same_v<Request, v1::EnqueueBatchRequest>) {
      if (request.queue() == kOwnQueues) {
        plan->check_own_queue = CheckOfOwnQueues(arrival);
        return planner(request, door.env->settings, plan);
      }
    }
    if (Refusal refusal = planner != nullptr ? planner(request, door.env->settings, plan) : std::nullopt)
      return refusal;
    const std::optional<std::string_view> queue = QueueOf(request, *plan);
    Permit& permit = arrival->permit;
    Refusal denied = permit.Check(queue);
    if (!denied) denied = AuthorizeTargets(permit.caller, request);
    if (denied) {
      LogDenied(arrival, queue);
      return denied;
    }
    if constexpr (std::is_same_v<Plan, SettlePlan>) RefuseDeniedParts(request, plan, arrival);
    if constexpr (std::is_base_of_v<google::protobuf::Message, Request>) {
      if (permit.audited() && !IsCheckedLater(door.rule->scope) && !IsDryRun(request)) {
        permit.Log(queue, AuditText(request));
      }
    }
    return std::nullopt;
  }

  template <typename Reactor, typename Call, typename Request>
  static Reactor* Open(const Door& door, Context* context, const Received<Request>& request) {
    Arrival arrival;
    NoPlan plan;
    const Refusal refusal = Enter(door, context, request, nullptr, &plan, &arrival);
    StampMetadata(context, door.env->backend, arrival.lamport, 0);
    if (refusal) return new RefusedStream<Reactor>(*refusal);
    if constexpr (std::is_same_v<Request, NoPlan>) {
      return Call::Start(StreamGate(std::move(arrival)));
    } else {
      return Call::Start(arrival, request.message);
    }
  }

  // A request that arrives as bytes has its queue in the plan. For permissions, a channel or scope is like a queue.
  template <typename Request, typename Plan>
  static std::optional<std::string_view> QueueOf(const Request& request, const Plan& plan) {
    if constexpr (requires { request.all_queues(); }) {
      if (request.all_queues()) return std::nullopt;
    }
    if constexpr (requires { request.queue(); }) return request.queue();
    if constexpr (requires { request.schedule().queue(); }) return request.schedule().queue();
    if constexpr (requires { request.channel(); }) return request.channel();
    if constexpr (requires { request.scope(); }) return request.scope();
    if constexpr (requires { plan.request.queue(); }) return plan.request.queue();
    return std::nullopt;
  }

  // Whatever the method, a caller needs `enqueue` for the other queues that it sends tasks to.
  template <typename Request>
  static Refusal AuthorizeTargets(const security::Caller& caller, const Request& request) {
    if constexpr (requires { request.to_queue(); }) {
      if (!request.to_queue().empty()) return Authorize(caller, security::Permission::kEnqueue, request.to_queue());
    }
    if constexpr (requires { request.follow_ups(); }) {
      for (const auto& next : request.follow_ups()) {
        if (Refusal refusal = Authorize(caller, security::Permission::kEnqueue, next.queue())) return refusal;
      }
    }
    return std::nullopt;
  }

  template <typename Request>
  static bool IsDryRun(const Request& request) {
    if constexpr (requires { request.dry_run(); }) return request.dry_run();
    if constexpr (requires { request.validate_only(); }) return request.validate_only();
    if constexpr (requires { request.selection().dry_run(); }) return request.selection().dry_run();
    return false;
  }

  ApiEnv* const env_;
  DirectMethods direct_methods_;
};

// Each is in the file of its service. Those for groups, causes, the history and for changing a queue belong to
// AdminService, and those for members to SetService.
void AddQueueMethods(EntryService* service);
void AddRevokeMethods(EntryService* service);
void AddAdminMethods(EntryService* service);
void AddQueueChangeMethods(EntryService* service);
void AddGroupMethods(EntryService* service);
void AddCauseMethods(EntryService* service);
void AddFailureMethods(EntryService* service);
void AddFindMethods(EntryService* service);
void AddHistoryMethods(EntryService* service);
void AddScheduleMethods(EntryService* service);
void AddSetMethods(EntryService* service);
void AddSetMemberMethods(EntryService* service);
void AddBroadcastMethods(EntryService* service);
void AddClusterMethods(EntryService* service);
void AddWorkerMethods(EntryService* service);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CORE_ENTRY_H_
