#include "client/cli/post/http_client.h"

#include <algorithm>
#include <condition_variable>
#include <utility>

namespace fila::cli {
namespace {

using std::chrono::steady_clock;

// If the server closes a connection just as a request leaves, that costs an attempt. So we close first.
constexpr auto kIdleTimeMax = std::chrono::milliseconds(1000);
// A new connection looks the name up again, and lets a load balancer choose again.
constexpr auto kConnectionAgeMax = std::chrono::seconds(10);
// A forwarder with nobody behind it accepts a connection, and closes it within this time. So does a dying server.
constexpr absl::Duration kProbeLinger = absl::Milliseconds(100);
// Checking the end of quicker answers would double the connections, for a very small chance.
constexpr absl::Duration kQuickAnswerMax = absl::Milliseconds(20);

}  // namespace

HttpClient::HttpClient(HttpOptions options)
    : options_(std::move(options)), closer_([this](const std::stop_token& stop) { CloseIdle(stop); }) {}

HttpAnswer HttpClient::Post(const HttpRequest& request, const std::stop_token& stop) {
  // A forwarder accepts connections even if nobody is behind it. Finding that out with a request would cost an attempt.
  if (broke_) {
    if (std::string problem = Probe(stop, request.connect_time_max); !problem.empty()) return {.problem = problem};
  }
  Held held = Take();
  HttpAnswer answer = held.connection->Post(request, stop);
  if (!answer.sent && held.connection->MayNeedHttp2()) {
    offers_http2_ = true;
    return Post(request, stop);
  }
  const auto now = steady_clock::now();
  if (!answer.problem.empty()) {
    if (!answer.sent || stop.stop_requested()) return answer;
    if (std::string why = WhyCertificateRefused(held, request, answer, stop); !why.empty()) return {.problem = why};
    broke_ = true;
  } else if (answer.unmarked_time > kQuickAnswerMax) {
    if (const std::string why = WhyGone(*answer.unmarked_time, stop); !why.empty()) {
      answer.problem = "it went away during an answer of unknown length: " + why;
      broke_ = true;
    }
  } else if (now < held.opened + kConnectionAgeMax && options_.keep_alive && answer.declined.empty()) {
    held.used = true;
    held.idle_until = now + kIdleTimeMax;
    const std::lock_guard lock(mutex_);
    idle_.push_back(std::move(held));
  }
  return answer;
}

std::string HttpClient::Probe(const std::stop_token& stop, absl::Duration connect_time_max) {
  std::string problem = HttpConnection(options_).Probe(connect_time_max, kProbeLinger, stop);
  broke_ = !problem.empty();
  return problem;
}

// Empty if the request failed for another reason. A server that refuses our certificate has not seen the request.
std::string HttpClient::WhyCertificateRefused(const Held& held, const HttpRequest& request, const HttpAnswer& failed,
                                              const std::stop_token& stop) const {
  if (!options_.url.tls || failed.status != 0 || held.used) return "";
  if (held.connection->RefusedCertificate()) return failed.problem;
  // If sending fails first, libcurl does not read the server's reason.
  HttpConnection silent(options_);
  const std::string problem = silent.Probe(request.connect_time_max, kProbeLinger, stop);
  return silent.RefusedCertificate() ? problem : "";
}

// Takes only a small share of the answer's time. A server that is too busy to accept a connection is still there.
std::string HttpClient::WhyGone(absl::Duration answer_time, const std::stop_token& stop) const {
  const absl::Duration share = answer_time / 5;
  HttpConnection connection(options_);
  const std::string problem =
      connection.Probe(std::min(share, kHttpConnectTimeMax), std::min(share, kProbeLinger), stop);
  return connection.timed_out() ? "" : problem;
}

HttpClient::Held HttpClient::Take() {
  const auto now = steady_clock::now();
  for (std::unique_lock lock(mutex_); !idle_.empty(); lock.lock()) {
    Held newest = std::move(idle_.back());
    idle_.pop_back();
    lock.unlock();
    if (now < newest.idle_until && newest.connection->IsQuiet()) return newest;
  }
  Held fresh{.connection = std::make_unique<HttpConnection>(options_), .opened = now};
  if (options_.url.tls && !offers_http2_) fresh.connection->InsistOnHttp1();
  return fresh;
}

void HttpClient::CloseIdle(const std::stop_token& stop) {
  std::condition_variable_any never;
  for (std::unique_lock lock(mutex_); !stop.stop_requested();) {
    const auto now = steady_clock::now();
    while (!idle_.empty() && idle_.front().idle_until <= now) idle_.pop_front();
    const auto next = idle_.empty() ? now + kIdleTimeMax : idle_.front().idle_until;
    never.wait_until(lock, stop, next, [] { return false; });
  }
}

}  // namespace fila::cli
