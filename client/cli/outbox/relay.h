// Moves the rows of fila_outbox to Fila, in rounds. A round takes the first rows of the queues whose turn it is, sends
// them in order, and then deletes or marks them. Not thread-safe.
//
// A row is deleted only after Fila has confirmed its task. If the relay dies in between, the next one sends the task
// again with the same id, and the queue takes it for a duplicate.
#ifndef FILA_CLIENT_CLI_OUTBOX_RELAY_H_
#define FILA_CLIENT_CLI_OUTBOX_RELAY_H_

#include <string>

#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "client/cli/base/command.h"
#include "client/cli/outbox/database.h"

namespace fila::cli {

// Runs until `stop` is notified, through all failures, which it reports to common.log. Fails if it then leaves rows in
// the table whose tasks it has added. Without a positive `poll_interval`, it sets its own pace (look_pace.h).
absl::Status RelayOutbox(const Common& common, Database& database, const std::string& schema,
                         absl::Duration poll_interval, const absl::Notification& stop);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_RELAY_H_
