// The settings of a queue as `fila` takes and shows them. One table has their options, keys and lines.
#ifndef FILA_CLIENT_CLI_QUEUES_QUEUE_KEYS_H_
#define FILA_CLIENT_CLI_QUEUES_QUEUE_KEYS_H_

#include <span>
#include <string>

#include "client/cli/base/options.h"
#include "client/cli/queues/setting_key.h"
#include "fila/v1/admin.pb.h"

namespace fila::cli {

// In the order of the help and of an export. A burst follows its rate.
std::span<const SettingKey> QueueKeys();

// Adds an option for each key. Only those that are given set their fields in `to`.
void DeclareQueueSettings(Command command, v1::QueueSettings& to);

// The settings of a queue, for people.
std::string SettingsTable(const v1::QueueSettings& settings);
// Such as "5 per second, 10 at once", or "no limit".
std::string RateText(const v1::Rate& rate);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_QUEUE_KEYS_H_
