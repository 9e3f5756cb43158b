#include "client/ask_servers.h"

#include <grpcpp/client_context.h>

#include <algorithm>
#include <deque>
#include <optional>
#include <type_traits>
#include <utility>

#include "absl/time/clock.h"
#include "client/calls.h"
#include "client/core.h"
#include "client/credence.h"
#include "client/unary_call.h"

namespace fila::client {
namespace {

constexpr absl::Duration kNextServerAfter = absl::Seconds(2);
constexpr absl::Duration kNextServerToCompareAfter = absl::Milliseconds(250);
constexpr absl::Duration kComparisonLasts = absl::Seconds(1);
constexpr absl::Duration kPauseForRenewal = absl::Milliseconds(50);

// Asks nodes in turn, each once. A slow one can still answer while the next ones are asked.
template <typename Request, typename Response>
class Poll {
 public:
  using Start = typename UnaryCall<Request, Response>::Start;
  using Answer = std::pair<std::string, Response>;  // and the address that it came from

  Poll(Core& core, Start start, const Request& request) : core_(core), start_(start), request_(request) {}

  // Asks the configured servers, beginning with `first` if it is one, and then the other voters.
  absl::StatusOr<Answer> Run(const std::string& first) {
    std::vector<Node::Ptr> nodes = core_.cluster.Configured();
    std::stable_partition(nodes.begin(), nodes.end(), [&](const Node::Ptr& node) { return node->address() == first; });
    const size_t given = nodes.size();
    for (Node::Ptr& node : core_.cluster.Learned()) nodes.push_back(std::move(node));
    compares_ = kIsStatus && given > 1;
    std::unique_lock lock(mutex_);
    for (const Node::Ptr& node : nodes) {
      const bool learned = tries_.size() >= given;
      if (decided_ || (learned && first_answer_at_.has_value())) break;
      Try& next = tries_.emplace_back();
      next.node = node;
      lock.unlock();
      if (learned) node->NameCluster(&next.context);
      Begin(next);
      lock.lock();
      if (first_answer_at_.has_value()) continue;  // all others are needed for the comparison
      const absl::Duration pause = compares_ ? kNextServerToCompareAfter : kNextServerAfter;
      changed_.wait_for(lock, absl::ToChronoMilliseconds(pause), [&] { return next.status || first_answer_at_; });
    }
    changed_.wait(lock, [this] { return AllEnded() || first_answer_at_; });
    if (first_answer_at_.has_value()) {
      changed_.wait_until(lock, Later(*first_answer_at_, kComparisonWait), [this] { return AllEnded() || decided_; });
    }
    lock.unlock();
    for (Try& one : tries_) one.context.TryCancel();
    lock.lock();
    changed_.wait(lock, [this] { return AllEnded(); });
    ReconsiderFailures();
    if (Try* best = Best(); best != nullptr) return Answer(best->node->address(), std::move(best->response));
    const Try& last = tries_[given - 1];
    return absl::Status(static_cast<absl::StatusCode>(last.status->error_code()),
                        WhyUnreached(last.node->address(), last.status->error_message()));
  }

  // Whether a node may answer next time, because the certificate or token is being replaced.
  bool renewed() const { return renewed_; }

 private:
  static constexpr bool kIsStatus = std::is_same_v<Response, v1::GetClusterStatusResponse>;

  struct Try {
    Node::Ptr node;
    grpc::ClientContext context;
    Response response;
    std::optional<grpc::Status> status;
    uint64_t token_version = 0;
  };

  void Begin(Try& next) {
    const auto timeout = absl::ToChronoMilliseconds(std::min(core_.options.timeout, kFirstAnswerMax));
    next.context.set_deadline(std::chrono::system_clock::now() + timeout);
    next.token_version = core_.Stamp(&next.context);
    start_(next.node->Add(&next.context), &next.context, &request_, &next.response, [this, &next](grpc::Status status) {
      next.node->Remove(&next.context);
      const std::lock_guard lock(mutex_);
      if (status.ok()) {
        if (!first_answer_at_.has_value()) first_answer_at_ = std::chrono::steady_clock::now();
        decided_ = decided_ || !compares_;
        if constexpr (kIsStatus) decided_ = decided_ || IsConclusive(next.response);
      }
      next.status = std::move(status);
      changed_.notify_all();
    });
  }

  bool AllEnded() const {
    return std::all_of(tries_.begin(), tries_.end(), [](const Try& one) { return one.status.has_value(); });
  }

  void ReconsiderFailures() {
    for (const Try& one : tries_) {
      const Failure failure = client::Classify(*one.status);
      const bool retry = one.node->Reconsider(failure, one.token_version).retry;
      if (one.node->outdated()) core_.cluster.ReportBroken(one.node);
      if (one.node->outdated() || (retry && !failure.retry)) renewed_ = true;
    }
  }

  // Null if no node has answered.
  Try* Best() {
    Try* first = nullptr;
    for (Try& one : tries_) {
      if (!one.status->ok()) continue;
      if (first == nullptr) first = &one;
      if constexpr (kIsStatus) {
        const auto outranks = [&](const Try& other) {
          return other.status->ok() && Outranks(other.response, one.response);
        };
        if (std::none_of(tries_.begin(), tries_.end(), outranks)) return &one;
      }
    }
    return first;
  }

  Core& core_;
  const Start start_;
  const Request& request_;
  bool compares_ = false;
  bool renewed_ = false;

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Try> tries_;
  std::optional<SteadyTime> first_answer_at_;
  bool decided_ = false;
};

template <typename Response, typename Request>
absl::StatusOr<std::pair<std::string, Response>> AskAny(Core& core, typename Poll<Request, Response>::Start start,
                                                        const Request& request, const std::string& first) {
  const SteadyTime deadline = Later(std::chrono::steady_clock::now(), core.options.timeout);
  while (true) {
    Poll<Request, Response> poll(core, start, request);
    auto answer = poll.Run(first);
    if (answer.ok() || !poll.renewed() || std::chrono::steady_clock::now() >= deadline) return answer;
    absl::SleepFor(kPauseForRenewal);
  }
}

}  // namespace

absl::StatusOr<ServerStatus> AskMostCredible(Core& core) {
  auto answer = AskAny<v1::GetClusterStatusResponse>(core, StartGetClusterStatus, v1::GetClusterStatusRequest(), "");
  if (!answer.ok()) return answer.status();
  const std::lock_guard lock(core.credible.mutex);
  core.credible.address = answer->first;
  core.credible.until = Later(std::chrono::steady_clock::now(), kComparisonLasts);
  return ServerStatus{.address = std::move(answer->first), .status = std::move(answer->second)};
}

absl::StatusOr<ServerStatus> AskMostCredible(Options options) {
  Core core(std::move(options));
  return AskMostCredible(core);
}

absl::StatusOr<v1::ListQueuesResponse> AskForQueues(Core& core, const v1::ListQueuesRequest& request) {
  std::string first;
  if (const std::lock_guard lock(core.credible.mutex); std::chrono::steady_clock::now() < core.credible.until) {
    first = core.credible.address;
  }
  if (first.empty() && core.options.servers.size() > 1) {
    const absl::StatusOr<ServerStatus> credible = AskMostCredible(core);
    if (!credible.ok()) return credible.status();
    first = credible->address;
  }
  auto answer = AskAny<v1::ListQueuesResponse>(core, StartListQueues, request, first);
  if (!answer.ok()) return answer.status();
  return std::move(answer->second);
}

}  // namespace fila::client
