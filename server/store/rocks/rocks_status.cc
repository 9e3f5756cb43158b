#include "server/store/rocks/rocks_status.h"

#include <cerrno>
#include <string>
#include <system_error>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "server/store/rocks/read_failure.h"

namespace fila::store {

absl::Status ToStatus(const rocksdb::Status& status, std::string_view what) {
  if (status.ok()) return absl::OkStatus();
  const std::string text = absl::StrCat("task state: ", std::string(what), ": ", status.ToString());
  // RocksDB keeps only the text of errno, and calls any file that it can't open at start corrupt.
  const auto says = [&text](int error) { return absl::StrContains(text, std::generic_category().message(error)); };
  if (says(EACCES)) return absl::PermissionDeniedError(text);
  if (says(EMFILE) || says(ENFILE) || says(ENOMEM)) return absl::InternalError(text);
  if (status.IsNoSpace() || says(EDQUOT)) return absl::ResourceExhaustedError(text);
  const bool unreadable = absl::StrContains(text, "While pread") || absl::StrContains(text, "While reading file") ||
                          absl::StrContains(text, "for random read");
  if (status.IsCorruption() || status.IsPathNotFound() || unreadable) return absl::DataLossError(text);
  // RocksDB has no special code for a held lock.
  if (status.IsIOError() && absl::StrContains(text, "/LOCK")) return absl::FailedPreconditionError(text);
  return absl::InternalError(text);
}

void RequireRead(const rocksdb::Status& status) {
  if (!status.ok()) throw ReadFailure(ToStatus(status, "read"));
}

}  // namespace fila::store
