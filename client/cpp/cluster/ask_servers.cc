#include "client/cpp/cluster/ask_servers.h"

#include <grpcpp/client_context.h>

#include <algorithm>
#include <deque>
#include <optional>
#include <tuple>
#include <type_traits>
#include <utility>

#include "absl/time/clock.h"
#include "client/cpp/cluster/calls.h"
#include "client/cpp/cluster/core.h"
#include "client/cpp/cluster/node_ranking.h"
#include "client/cpp/cluster/settings.h"
#include "client/cpp/cluster/unary_call.h"
#include "common/cluster/ids.h"

namespace fila::client {
namespace {

constexpr absl::Duration kNextServerAfter = absl::Seconds(2);
constexpr absl::Duration kComparisonLasts = absl::Seconds(1);
constexpr absl::Duration kPauseForRenewal = absl::Milliseconds(50);

// Orders equally credible answers by how much their nodes know. The lowest id breaks a tie.
auto InsightOf(const v1::GetClusterStatusResponse& answer) {
  const bool led = answer.leader_id() != 0;
  const Epoch epoch = led ? ParseEpoch(answer.epoch()).value_or(Epoch{}) : Epoch{};
  const auto reached = led ? 0 : std::ranges::count_if(answer.members(), &v1::Member::reachable);
  const bool votes = std::ranges::count(answer.members(), answer.node_id(), &v1::Member::node_id) > 0;
  // Without a leader, nodes don't catch up. After two disks were lost, only the third has anything to show.
  const uint64_t committed = led ? 0 : answer.commit_index();
  return std::tuple(led, epoch, votes, committed > 0, reached, committed, -int64_t{answer.node_id()});
}

// Asks each node once: the given servers all together if their answers are compared, otherwise in turn. A slow one can
// still answer while the next ones are asked. The order of the given servers makes no difference.
template <typename Request, typename Response>
class Poll {
 public:
  using Start = typename UnaryCall<Request, Response>::Start;
  using Answer = std::pair<std::string, Response>;  // and the address that it came from

  Poll(Core& core, Start start, const Request& request) : core_(core), start_(start), request_(request) {}

  // Asks the configured servers, beginning with `first` if it is one, and then the other voters.
  absl::StatusOr<Answer> Run(const std::string& first) {
    std::vector<Node::Ptr> nodes = core_.cluster.Configured();
    std::ranges::sort(nodes, {}, &Node::address);
    std::stable_partition(nodes.begin(), nodes.end(), [&](const Node::Ptr& node) { return node->address() == first; });
    const size_t given = nodes.size();
    for (Node::Ptr& node : core_.cluster.Learned()) nodes.push_back(std::move(node));
    compares_ = kIsStatus && given > 1;
    std::unique_lock lock(mutex_);
    for (const Node::Ptr& node : nodes) {
      const bool learned = tries_.size() >= given;
      if ((learned || !compares_) && first_answer_at_.has_value()) break;
      Try& next = tries_.emplace_back();
      next.node = node;
      lock.unlock();
      if (learned) node->NameCluster(&next.context);
      Begin(next);
      lock.lock();
      if (compares_ && tries_.size() < given) continue;
      changed_.wait_for(lock, absl::ToChronoMilliseconds(kNextServerAfter),
                        [&] { return (compares_ ? AllEnded() : next.status.has_value()) || first_answer_at_; });
    }
    changed_.wait(lock, [this] { return AllEnded() || first_answer_at_; });
    if (first_answer_at_.has_value()) {
      changed_.wait_until(lock, Later(*first_answer_at_, kComparisonWait), [this] { return AllEnded() || Decided(); });
      changed_.wait_until(lock, Later(*first_answer_at_, LeastWait()), [this] { return AllEnded(); });
    }
    lock.unlock();
    for (Try& one : tries_) one.context.TryCancel();
    lock.lock();
    changed_.wait(lock, [this] { return AllEnded(); });
    ReconsiderFailures();
    if (Try* best = Best(); best != nullptr) return Answer(best->node->address(), std::move(best->response));
    // A node that refuses this client explains more than one that is down.
    const Try& shown = *std::ranges::min_element(tries_.begin(), tries_.begin() + static_cast<ptrdiff_t>(given), {},
                                                 [](const Try& one) { return NobodyAnswers(ErrorOf(one)); });
    return ErrorOf(shown);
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
      if (status.ok() && !first_answer_at_.has_value()) first_answer_at_ = std::chrono::steady_clock::now();
      next.status = std::move(status);
      changed_.notify_all();
    });
  }

  static bool Answered(const Try& one) { return one.status.has_value() && one.status->ok(); }

  static absl::Status ErrorOf(const Try& one) {
    return {static_cast<absl::StatusCode>(one.status->error_code()),
            WhyUnreached(one.node->address(), one.status->error_message())};
  }

  // Whether no further answer is needed. A comparison needs a conclusive one, and those of all voters that it reaches.
  bool Decided() const {
    if constexpr (kIsStatus) {
      const auto awaited = [this](const v1::Member& voter) {
        const auto is_from_it = [&](const Try& one) {
          return Answered(one) && one.response.node_id() == voter.node_id();
        };
        return voter.reachable() && std::ranges::none_of(tries_, is_from_it);
      };
      const auto decides = [&](const Try& one) {
        return Answered(one) && IsConclusive(one.response) && std::ranges::none_of(one.response.members(), awaited);
      };
      if (compares_) return std::ranges::any_of(tries_, decides);
    }
    return first_answer_at_.has_value();
  }

  // The time that all given servers get after the first answer.
  absl::Duration LeastWait() const {
    absl::Duration wait = compares_ ? kComparisonWait : absl::ZeroDuration();
    if constexpr (kIsStatus) {
      for (const Try& one : tries_) {
        if (Answered(one)) wait = std::min(wait, ComparisonWaitAfter(one.response));
      }
    }
    return wait;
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
    Try* best = nullptr;
    for (Try& one : tries_) {
      if (!Answered(one)) continue;
      if (best == nullptr) best = &one;
      if constexpr (kIsStatus) {
        if (RankOf(one) > RankOf(*best)) best = &one;
      }
    }
    return best;
  }

  auto RankOf(const Try& one) const {
    const auto outranks = [&](const Try& other) { return Answered(other) && Outranks(other.response, one.response); };
    return std::pair(std::ranges::none_of(tries_, outranks), InsightOf(one.response));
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

template <typename Response, typename Request>
absl::StatusOr<Response> AskCredibleFirst(Core& core, typename Poll<Request, Response>::Start start,
                                          const Request& request) {
  std::string first;
  if (const std::lock_guard lock(core.credible.mutex); std::chrono::steady_clock::now() < core.credible.until) {
    first = core.credible.address;
  }
  if (first.empty() && core.options.servers.size() > 1) {
    const absl::StatusOr<ServerStatus> credible = AskMostCredible(core);
    if (!credible.ok()) return credible.status();
    first = credible->address;
  }
  auto answer = AskAny<Response>(core, start, request, first);
  if (!answer.ok()) return answer.status();
  return std::move(answer->second);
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
  if (absl::Status safe = CheckTokenFor(options.servers, options.security); !safe.ok()) return safe;
  Core core(std::move(options));
  return AskMostCredible(core);
}

absl::StatusOr<v1::ListQueuesResponse> AskForQueues(Core& core, const v1::ListQueuesRequest& request) {
  return AskCredibleFirst<v1::ListQueuesResponse>(core, StartListQueues, request);
}

absl::StatusOr<v1::GetHealthResponse> AskForHealth(Core& core, const v1::GetHealthRequest& request) {
  return AskCredibleFirst<v1::GetHealthResponse>(core, StartGetHealth, request);
}

}  // namespace fila::client
