// Closes a node's data to other users. Releases up to 0.6.0 left that to the umask, and Kubernetes opens a volume's
// files to its fsGroup.
#ifndef FILA_SERVER_JOURNAL_PRIVATE_DATA_H_
#define FILA_SERVER_JOURNAL_PRIVATE_DATA_H_

#include <string>

#include "absl/status/status.h"

namespace fila::journal {

// Takes all rights of the group and of others from the node's files and folders in the data directory at `path`. The
// directory itself loses them too, if this process owns it and it holds nothing else: it can be somebody's home.
// Follows no symbolic link inside it.
//
// Does all that it can. An error names one thing that others can still reach, and is no reason not to start.
absl::Status MakeDataPrivate(const std::string& path);

}  // namespace fila::journal

#endif  // FILA_SERVER_JOURNAL_PRIVATE_DATA_H_
