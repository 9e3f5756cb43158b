// The file of --auth_file: callers, how each is recognized, and their permissions.
// docs/operate/security.md has an example.
#ifndef FILA_SERVER_SECURITY_AUTH_FILE_H_
#define FILA_SERVER_SECURITY_AUTH_FILE_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace fila::security {

enum class Permission : uint8_t {
  kEnqueue,
  kDequeue,    // also ack, nack and extend
  kAdmin,      // reads a queue's tasks and dead letters and redrives them; with all queues, also manages the cluster
  kMonitor,    // reads metrics, status and events of everything, but no tasks
  kBroadcast,  // this and the next cover channels instead of queues
  kListen,
  kStatus,  // reads the state and result of a task, by its id
  kRevoke,  // covers scopes instead of queues
};
inline constexpr size_t kPermissions = 8;

// The caller with this name stands for everyone who has no token and no known certificate.
inline constexpr absl::string_view kAnonymous = "anonymous";
inline constexpr size_t kAuthFileBytesMax = size_t{4} << 20;

// The queues that a permission covers: names and prefixes ("mail-*"; "*" is all).
class QueuePatterns {
 public:
  void Add(absl::string_view pattern);
  bool Match(absl::string_view queue) const;
  bool all() const { return all_; }
  bool empty() const { return !all_ && names_.empty() && prefixes_.empty(); }

 private:
  std::set<std::string, std::less<>> names_;
  std::vector<std::string> prefixes_;
  bool all_ = false;
};

// One caller. Constant after construction.
struct CallerEntry {
  std::string name;
  std::array<QueuePatterns, kPermissions> queues;  // by Permission; kMonitor: all or none
};

// The content of one version of the file. Constant after construction.
struct AuthTable {
  using Index = std::map<std::string, std::shared_ptr<const CallerEntry>, std::less<>>;

  Index by_token;        // by the SHA-256 of a token, in lowercase hexadecimal digits
  Index by_certificate;  // by a URI or DNS name of the certificate, or its common name
  std::shared_ptr<const CallerEntry> anonymous;
};

// INVALID_ARGUMENT: the message begins with the file's name, `path`, and the line.
absl::StatusOr<std::shared_ptr<const AuthTable>> ParseAuthFile(const std::string& path, absl::string_view text);

}  // namespace fila::security

#endif  // FILA_SERVER_SECURITY_AUTH_FILE_H_
