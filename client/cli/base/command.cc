#include "client/cli/base/command.h"

#include <algorithm>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "client/cli/base/grpc_lifetime.h"
#include "client/cli/base/output.h"
#include "client/cpp/base/failure.h"
#include "client/cpp/cluster/settings.h"
#include "common/proto/proto_time.h"
#include "common/text/text_file.h"

namespace fila::cli {

client::Options OptionsOf(const Common& common) {
  KeepGrpc();
  client::Options options;
  options.servers = common.servers;
  options.timeout = common.timeout;
  options.via = common.via;
  options.security = common.security;
  options.on_wait = common.on_wait != nullptr ? common.on_wait : [](const std::string&) {};
  options.log = common.log;
  return options;
}

client::Options OptionsForNotes(Common common) {
  constexpr absl::Duration kTimeoutMax = absl::Seconds(5);
  common.timeout = std::min(common.timeout, kTimeoutMax);
  common.on_wait = nullptr;
  return OptionsOf(common);
}

absl::Status CheckAdvertised(const Common& common, const std::string& address) {
  if (absl::Status valid = client::CheckAddress(address); !valid.ok()) return valid;
  return client::CheckTokenFor({address}, common.security);
}

absl::Status CheckMember(const Common& common, const std::string& address, const std::string& cluster_id) {
  if (absl::Status usable = CheckAdvertised(common, address); !usable.ok()) return usable;
  client::Client direct({.servers = {address}, .timeout = common.timeout, .security = common.security});
  const auto status = direct.GetClusterStatus();
  if (!status.ok() || status->cluster_id() == cluster_id) return status.status();
  return absl::UnavailableError(absl::StrCat(
      address, status->cluster_id().empty() ? " has not joined the cluster yet" : " belongs to another cluster"));
}

v1::NewTask ToTask(const TaskFields& fields, std::string payload) {
  v1::NewTask task;
  task.set_payload(std::move(payload));
  for (const auto& [name, value] : fields.headers) (*task.mutable_headers())[name] = value;
  if (fields.delay != absl::ZeroDuration()) *task.mutable_delay() = ToProto(fields.delay);
  task.set_priority(fields.priority);
  task.set_group(fields.group);
  if (fields.ttl != absl::ZeroDuration()) *task.mutable_ttl() = ToProto(fields.ttl);
  if (fields.time_limit != absl::ZeroDuration()) *task.mutable_time_limit() = ToProto(fields.time_limit);
  task.set_replace_key(fields.replace_key);
  if (fields.max_delay != absl::ZeroDuration()) *task.mutable_max_delay() = ToProto(fields.max_delay);
  return task;
}

int Fail(Console& console, const std::string& what, const absl::Status& status, const std::string& advice) {
  const bool unknown = client::OutcomeUnknown(status);
  const std::string why =
      status.message().empty() ? "no reason was given" : Escape({status.message().data(), status.message().size()});
  console.err << "fila: " << Escape(what) << ": ";
  if (unknown) {
    console.err << "the outcome is unknown; it may have taken effect" << (advice.empty() ? "" : "; ") << Escape(advice)
                << " (" << why << ")";
  } else {
    console.err << why;
  }
  if (client::NobodyAnswers(status)) console.err << " (--server, FILA_SERVERS)";
  // The reason of the last attempt would say that nothing was done.
  const std::string reason = unknown ? "" : client::ReasonOf(status);
  if (!reason.empty()) console.err << " (" << Escape(reason) << ")";
  console.err << " [" << absl::StatusCodeToString(status.code()) << "]" << std::endl;
  return unknown ? kExitUnknown : kExitFailed;
}

int FailNamed(Console& console, const std::string& what, const absl::Status& status) {
  const int code = Fail(console, what, status);
  return absl::IsNotFound(status) ? kExitNothing : code;
}

absl::StatusOr<std::string> ReadPayload(const std::string& path, Console& console) {
  constexpr size_t kBytesMax = size_t{8} << 20;  // the highest max_request_bytes
  absl::StatusOr<std::string> payload =
      path == "-" ? ReadAtMost(console.in, kBytesMax) : ReadFileAtMost(path, kBytesMax);
  if (!absl::IsOutOfRange(payload.status())) return payload;
  return absl::OutOfRangeError(
      "payload: over 8 MiB is more than the nodes allow (--max_payload_bytes, 1 MiB by default)");
}

int FailToRead(Console& console, const std::string& path, const absl::Status& status) {
  const std::string name = path == "-" ? "stdin" : Escape(path);
  if (absl::IsOutOfRange(status)) return Fail(console, name, absl::InvalidArgumentError(status.message()));
  console.err << "fila: cannot read " << name << ": it " << status.message() << std::endl;
  return kExitWrongUse;
}

}  // namespace fila::cli
