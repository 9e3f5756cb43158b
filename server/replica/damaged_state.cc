#include "server/replica/damaged_state.h"

namespace fila::replica {

void AssumeStateBeforeLog(Recovered* recovered) {
  const RecoveredLog& log = recovered->log;
  recovered->applied = {};
  recovered->applied.index = log.entries.empty() ? log.last_index : log.entries.front().header.index - 1;
  recovered->applied.hash = log.entries.empty() ? log.last_hash : log.entries.front().header.previous_hash;
  // If the newest committed configuration is in the log, or is the formation, no other one matters.
  recovered->configuration = {};
  if (log.metadata.configuration <= recovered->applied.index) {
    recovered->configuration.index = log.metadata.configuration;
  }
}

}  // namespace fila::replica
