#include "server/frontend/legacy_json/session.h"

#include <linux/sockios.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "common/text/quoted.h"
#include "server/common/log.h"
#include "server/common/tasks/lease_outcome.h"
#include "server/frontend/legacy_json/reply_address.h"
#include "server/frontend/shared/access/permit.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/security/refusal_log.h"

namespace fila::gateway {
namespace {

constexpr std::string_view kInvalid = "INVALID_ARGUMENT";
constexpr size_t kLoggedHostBytesMax = 64;
// Lines up to this size don't need a share of kLongLinesBytesMax, so a few long ones can't block everybody else. Larger
// buffers are freed after use.
constexpr size_t kShortLineBytesMax = size_t{64} << 10;

constexpr absl::Duration kReceiptPause = absl::Milliseconds(5);

// Whether the client has closed the connection, or only its sending side: both look the same.
bool SendsNoMore(int fd) {
  pollfd ended{.fd = fd, .events = POLLRDHUP, .revents = 0};
  return poll(&ended, 1, 0) > 0;
}

// Whether a line begins an HTTP request, or one of the binary protocols that a page can start: TLS and TURN.
bool MayBeFromBrowser(std::string_view line) {
  if (line.empty()) return false;
  const auto first = static_cast<unsigned char>(line.front());
  if (absl::ascii_isalpha(first)) return line.find(" HTTP/") != std::string_view::npos;
  return absl::ascii_iscntrl(first) && !absl::ascii_isspace(first);
}

std::string CodeName(grpc::StatusCode code) {
  return absl::StatusCodeToString(static_cast<absl::StatusCode>(code));  // the numbers are the same
}

}  // namespace

Session::Session(SessionEnv* env, asio::ip::tcp::socket socket, const IpAddress& from)
    : env_(env), from_(from), socket_(std::move(socket)), timer_(*env->io), reply_socket_(*env->io) {}

void Session::Enter(Stage stage) {
  ++step_;
  stage_ = stage;
  timer_.cancel();
}

template <typename Act>
auto Session::InThisStep(Act act) {
  return [self = shared_from_this(), step = step_, act = std::move(act)](auto&&... arguments) {
    if (self->step_ == step) act(std::forward<decltype(arguments)>(arguments)...);
  };
}

void Session::Within(absl::Duration limit, std::function<void()> too_late) {
  timer_.expires_after(absl::ToChronoMilliseconds(limit));
  timer_.async_wait(InThisStep([too_late = std::move(too_late)](const Error& error) {
    if (!error) too_late();
  }));
}

// Lines

void Session::AwaitLine(absl::Duration limit) {
  Enter(Stage::kLine);
  Within(limit, [this] { OnLineLate(); });
  Read();
}

void Session::Read() {
  if (const size_t end = buffer_.find('\n', searched_); end != std::string::npos && end <= kLineBytesMax) {
    if (end > api::kLargeEnqueueBytes && turn_ == nullptr) return AwaitShare(&env_->turns, end, &turn_);
    const std::string line = TakeLine(end);
    return Handle(line);
  }
  searched_ = buffer_.size();
  if (buffer_.size() > kLineBytesMax) return RefuseRest(kInvalid, "the line has more than 1 MiB");
  if (buffer_.size() > kShortLineBytesMax && room_ == nullptr)
    return AwaitShare(&env_->long_lines, kLineBytesMax, &room_);
  if (!ahead_.empty()) {
    const std::string piece = std::move(ahead_.front());
    ahead_.pop_front();
    ahead_bytes_ -= piece.size();
    env_->ahead_bytes -= piece.size();
    return OnBytes(piece);
  }
  socket_.async_read_some(asio::buffer(chunk_),
                          InThisStep([this](const Error& error, size_t bytes) { OnRead(error, bytes); }));
}

void Session::OnRead(const Error& error, size_t bytes) {
  if (error == asio::error::eof && !buffer_.empty()) return RefuseRest(kInvalid, "the line has no newline at its end");
  if (error) return Close();
  OnBytes({chunk_.data(), bytes});
}

void Session::OnBytes(std::string_view bytes) {
  const bool line_begins = buffer_.empty() && !first_line_;
  buffer_.append(bytes);
  if (line_begins) return AwaitLine(kLineLimit);
  Read();
}

// Takes what the client has sent so far. If it has closed, a reply makes its system drop what is still waiting there.
void Session::ReadAhead() {
  while (!rest_refused_ && ahead_bytes_ < kAheadBytesMax && env_->ahead_bytes < kAllAheadBytesMax) {
    const ssize_t received = recv(socket_.native_handle(), chunk_.data(), chunk_.size(), MSG_DONTWAIT);
    if (received <= 0) return;
    const auto bytes = static_cast<size_t>(received);
    if (ahead_.empty() || ahead_.back().size() >= chunk_.size()) ahead_.emplace_back();
    ahead_.back().append(chunk_.data(), bytes);
    ahead_bytes_ += bytes;
    env_->ahead_bytes += bytes;
  }
}

void Session::OnLineLate() {
  if (buffer_.empty() && !first_line_) return Close();
  RefuseRest(kInvalid, "no newline arrived within 5 s");
}

std::string Session::TakeLine(size_t end) {
  std::string line = buffer_.substr(0, end);
  buffer_.erase(0, end + 1);
  if (buffer_.capacity() > kShortLineBytesMax) buffer_.shrink_to_fit();
  searched_ = 0;
  first_line_ = false;
  return line;
}

void Session::AwaitShare(connections::Quota* quota, size_t bytes, connections::Share* share) {
  Enter(Stage::kLine);
  const auto post = [io = env_->io, weak = weak_from_this(), step = step_, share](connections::Share given) {
    asio::post(*io, [weak, step, share, given = std::move(given)]() mutable {
      const std::shared_ptr<Session> self = weak.lock();
      if (self == nullptr || self->step_ != step) return;
      *share = std::move(given);
      if (*share != nullptr) return self->AwaitLine(kLineLimit);
      self->RefuseRest("RESOURCE_EXHAUSTED", "too many long lines at a time; nothing was done; retry a little later");
    });
  };
  quota->Await(bytes, post, env_->settings.request_timeout);
}

void Session::DropInput() {
  std::string().swap(buffer_);
  room_.reset();
  turn_.reset();
  ahead_.clear();
  env_->ahead_bytes -= std::exchange(ahead_bytes_, 0);
}

void Session::DropOutput() {
  std::string().swap(out_);
  out_share_.reset();
}

void Session::NextLine() {
  room_.reset();
  turn_.reset();
  DropOutput();
  undo_.clear();
  if (env_->draining || rest_refused_) return Close();
  AwaitLine(buffer_.empty() ? kIdleLimit : kLineLimit);
}

// Calls

void Session::Handle(std::string_view line) {
  source_.reset();
  observed_ = 0;
  std::variant<Request, Fault> read = ReadRequest(line);
  const Fault* fault = std::get_if<Fault>(&read);
  Request* request = std::get_if<Request>(&read);
  source_ = fault != nullptr ? fault->source : request->source;
  const uint64_t lamport = fault != nullptr ? fault->lamport : request->lamport;
  const bool near = api::IsLamportNear(lamport, env_->backend->Lamport(0));
  if (near) observed_ = lamport;
  // The lines of a client that has left still count, even after a bad one. But a web page can make a browser send a
  // request with a line in its body, and leave.
  if (fault != nullptr && MayBeFromBrowser(line)) return RefuseRest(kInvalid, fault->message);
  if (fault != nullptr) return Refuse(kInvalid, fault->message);
  if (!near) return Refuse(kInvalid, "lamport_ts: is far ahead of the cluster's; use one from a reply");

  if (api::Refusal refusal = CheckPermission(*request)) return Refuse(*refusal);
  reply_there_ = request->reply_to.has_value();
  if (reply_there_) {
    const ReplyTo& to = *request->reply_to;
    const absl::StatusOr<IpAddress> address = ReplyAddress(to.host, from_, env_->reply_hosts);
    if (!address.ok()) {
      LOG_EVERY_T(WARNING, 1) << "gateway_reply_refused client=" << from_.ToString()
                              << " reply_host=" << Quoted(to.host.substr(0, kLoggedHostBytesMax));
      return Refuse(kInvalid, std::string(address.status().message()));
    }
    Error ignored;  // the text is an address
    reply_endpoint_ = {asio::ip::make_address(address->ToString(), ignored), to.port};
  }
  NodeCall call;
  if (api::Refusal refusal = PlanCall(std::move(*request), env_->settings, absl::Now(), &call)) {
    return Refuse(*refusal);
  }
  if (!replies_ && !reply_there_) {
    if (call.type == RequestType::kDequeue) return StopReplying();  // nobody would get the task
    call.limit = env_->settings.request_timeout;                    // nobody waits, and nobody would try again
  }
  Ask(std::move(call));
}

// This checks only once, because a call takes a few seconds at most.
api::Refusal Session::CheckPermission(const Request& request) const {
  if (env_->access == nullptr) return std::nullopt;
  const std::string bearer = request.token.empty() ? "" : absl::StrCat("Bearer ", request.token);
  const absl::StatusOr<security::Caller> caller =
      env_->access->Authenticate({.authorization = bearer, .without_tls = true});
  if (!caller.ok()) {
    security::LogRefusedLogin("json", from_.ToString(), caller.status().message());
    return api::Unauthenticated(caller.status());
  }
  const char* const method = request.type == RequestType::kEnqueue   ? "fila.v1.QueueService.Enqueue"
                             : request.type == RequestType::kDequeue ? "fila.v1.QueueService.Dequeue"
                                                                     : "fila.v1.QueueService.Ack";
  const api::Permit permit{.rule = api::RuleOf(method), .caller = *caller, .address = from_.ToString()};
  api::Refusal denied = permit.Check(api::kDefaultQueue);
  if (denied) permit.LogDenied(api::kDefaultQueue);
  return denied;
}

void Session::Ask(NodeCall call) {
  Enter(Stage::kCall);
  ReadAhead();
  call_ = std::move(call);
  std::string command = std::exchange(call_.command, {});
  if (call_.type != RequestType::kEnqueue) NoteWorker();
  switch (call_.type) {
    case RequestType::kEnqueue:
      ticket_ = env_->backend->SubmitToStay(CommandClass::kNewWork, std::move(command), call_.limit, observed_,
                                            PostOutcome());
      return;
    case RequestType::kDequeue:
      dequeue_ = std::make_shared<TextDequeue>(
          TextDequeue::Env{env_->io, env_->reader, env_->backend, env_->settings.request_timeout},
          std::move(call_.lease), observed_, [this](CallOutcome&& outcome, connections::Share share) {
            const std::shared_ptr<Session> keep = shared_from_this();
            out_share_ = std::move(share);
            OnOutcome(std::move(outcome));
          });
      return dequeue_->Start();
    case RequestType::kTaskAck:
      ticket_ = env_->backend->SubmitToStay(CommandClass::kFollowUp, std::move(command), call_.limit, observed_,
                                            PostOutcome());
      // The ack goes on waiting, but its worker must learn from the next line that this node has no leader.
      return Within(kEnqueueLimit, [this] { NextLine(); });
  }
}

void Session::NoteWorker() {
  const std::string address = from_.ToString();
  const api::WorkerCall worker{
      .queue = api::kDefaultQueue, .worker_id = call_.worker_id, .library = "legacy JSON", .address = address};
  if (call_.type == RequestType::kTaskAck) return env_->workers->Hear(worker, absl::ZeroDuration());
  visit_ = env_->workers->Open(worker);
  visit_.Ask();
}

// The node can keep this callback longer than the gateway lives, so it must not own the session.
api::Done Session::PostOutcome() {
  return [io = env_->io, weak = weak_from_this(), step = step_](CallOutcome&& outcome) {
    asio::post(*io, [weak, step, outcome = std::move(outcome)]() mutable {
      const std::shared_ptr<Session> self = weak.lock();
      if (self != nullptr && self->step_ == step) self->OnOutcome(std::move(outcome));
    });
  };
}

void Session::OnOutcome(CallOutcome&& outcome) {
  if (stage_ != Stage::kCall) return;
  dequeue_.reset();
  visit_.Answer(outcome.result.lease());
  visit_.End();
  room_.reset();
  turn_.reset();
  if (outcome.result.lease().tasks_size() > 0) undo_ = ReleaseOf(api::kDefaultQueue, outcome.result.lease());
  const uint64_t lamport = outcome.lamport > observed_ ? outcome.lamport : env_->backend->Lamport(observed_);
  Answer answer = AnswerOf(call_, outcome, ToClient(lamport));
  if (const auto* error = std::get_if<api::Error>(&answer)) return Refuse(*error);
  if (auto* line = std::get_if<std::string>(&answer)) {
    // Escapes can make the line six times as long as its payload.
    if (out_share_ != nullptr) out_share_ = connections::AnswerBudget().Take(line->size());
    return reply_there_ ? ReplyThere(std::move(*line)) : Write(std::move(*line), &Session::NextLine);
  }
  NextLine();
}

void Session::UndoLease() {
  if (!undo_.empty()) env_->backend->Release(std::exchange(undo_, {}), env_->settings.request_timeout);
}

// Replies

Sender Session::ToClient(uint64_t lamport) const {
  return {.source = ToInt(env_->self), .target = source_, .lamport = lamport};
}

void Session::Write(std::string line, Then then) {
  if (!replies_) return StopReplying();
  Enter(Stage::kReply);
  out_ = std::move(line);
  ReadAhead();
  Within(kWriteLimit, [this] { StopReplying(); });
  const bool drops_lines = then == &Session::Linger && !(buffer_.empty() && ahead_.empty());
  const bool confirm = (drops_lines || !undo_.empty()) && SendsNoMore(socket_.native_handle());
  asio::async_write(socket_, asio::buffer(out_),
                    InThisStep([this, confirm, then](const Error& error, size_t /*bytes*/) {
                      if (error) return StopReplying();
                      confirm ? AwaitReceipt(absl::Now() + kWriteLimit, then) : (this->*then)();
                    }));
}

// Waits until the client's system has confirmed the line, or refused it because the client is gone.
void Session::AwaitReceipt(absl::Time until, Then then) {
  Enter(Stage::kReply);
  const int fd = socket_.native_handle();
  int unconfirmed = 0;
  ioctl(fd, SIOCOUTQ, &unconfirmed);
  int refused = 0;
  socklen_t size = sizeof(refused);
  getsockopt(fd, SOL_SOCKET, SO_ERROR, &refused, &size);
  if (refused != 0) return StopReplying();
  if (unconfirmed == 0) return (this->*then)();
  if (absl::Now() < until) return Within(kReceiptPause, [this, until, then] { AwaitReceipt(until, then); });
  undo_.clear();  // the client may still get the task
  StopReplying();
}

void Session::StopReplying() {
  Enter(Stage::kReply);
  UndoLease();
  if (std::exchange(replies_, false)) {
    Error ignored;
    socket_.cancel(ignored);
    socket_.shutdown(asio::ip::tcp::socket::shutdown_send, ignored);
  }
  asio::post(*env_->io, InThisStep([this] { NextLine(); }));  // so that many refused lines don't fill the stack
}

// If the whole line can't be written, the client has no task. It goes back at once, and its attempt does not count.
void Session::ReplyThere(std::string line) {
  Enter(Stage::kReply);
  out_ = std::move(line);
  reply_socket_ = asio::ip::tcp::socket(*env_->io);
  Within(kDeliveryLimit, [this] { OnConnected(asio::error::timed_out); });
  reply_socket_.async_connect(reply_endpoint_, InThisStep([this](const Error& error) { OnConnected(error); }));
}

void Session::OnConnected(const Error& error) {
  Enter(Stage::kReply);
  const auto finish = [this](const Error& failure) {
    if (failure) {
      UndoLease();
      LOG_EVERY_T(WARNING, 1) << "gateway_reply_lost client=" << from_.ToString()
                              << " reason=" << Quoted(failure.message());
    }
    Error ignored;
    reply_socket_.close(ignored);
    NextLine();
  };
  if (error) return finish(error);
  Within(kDeliveryLimit, [finish] { finish(asio::error::timed_out); });
  asio::async_write(reply_socket_, asio::buffer(out_),
                    InThisStep([finish](const Error& failure, size_t /*bytes*/) { finish(failure); }));
}

// Errors and the end

void Session::Refuse(std::string_view code, std::string_view message) {
  api::SentErrors().Count("JSON_LINE_REFUSED");
  EndWith(code, message);
}

void Session::Refuse(const api::Error& error) {
  api::SentErrors().Count(error.reason);
  EndWith(CodeName(error.code), error.message);
}

void Session::RefuseRest(std::string_view code, std::string_view message) {
  rest_refused_ = true;
  DropInput();
  Refuse(code, message);
}

void Session::EndWith(std::string_view code, std::string_view message) {
  LOG_EVERY_T(INFO, 1) << "gateway_line_refused client=" << from_.ToString() << " code=" << code
                       << " reason=" << Quoted(absl::string_view(message.data(), message.size()));
  Write(ErrorLine(ToClient(env_->backend->Lamport(observed_)), code, message), &Session::Linger);
}

void Session::Linger() {
  if (env_->draining) return Close();
  if (stage_ != Stage::kLinger) {
    Enter(Stage::kLinger);
    DropInput();
    Within(kLingerLimit, [this] { Close(); });
    Error ignored;
    socket_.shutdown(asio::ip::tcp::socket::shutdown_send, ignored);
  }
  socket_.async_read_some(asio::buffer(chunk_),
                          InThisStep([this](const Error& error, size_t /*bytes*/) { error ? Close() : Linger(); }));
}

void Session::Drain() {
  Error ignored;
  // A line that has arrived, even partly, still gets its answer.
  const bool line_begun = stage_ == Stage::kLine && (buffer_.size() > 0 || socket_.available(ignored) > 0);
  if ((stage_ == Stage::kLine && !line_begun) || stage_ == Stage::kLinger) Close();
}

void Session::Close() {
  if (stage_ == Stage::kClosed) return;
  if (stage_ == Stage::kCall) dequeue_ != nullptr ? dequeue_->Cancel() : env_->backend->Cancel(ticket_);
  dequeue_.reset();
  visit_.BreakOff();
  Enter(Stage::kClosed);
  DropInput();
  Error ignored;
  socket_.close(ignored);
  reply_socket_.close(ignored);
  DropOutput();
  env_->closed(this);
}

}  // namespace fila::gateway
