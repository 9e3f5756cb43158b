// Opens and closes the sets of one round, and keeps each set's rows in their order across queues. Not thread-safe.
//
// - A row waits for the earlier rows that open its set. Those are fetched from any queue and sent first, so it usually
//   goes in the same round.
// - If such an open was refused, so are the set's later rows, up to and including its close. They could otherwise act
//   on another set with that name.
// - A row whose set Fila does not find open waits for a later open too. Without one it is refused, and holds the
//   close of the next set with that name, unless Fila had a finished set.
// - A close waits until the opens and members of its set have left the table, whatever their ids. So a crash never
//   makes a relay send them to a set that it has closed. Only other closes wait for a close.
//
// A waiting row gets a note (set_waits.h), and the next reads pass it until the row that it names has changed.
#ifndef FILA_CLIENT_CLI_OUTBOX_SET_SENDER_H_
#define FILA_CLIENT_CLI_OUTBOX_SET_SENDER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/cli/outbox/batch_sender.h"
#include "client/cli/outbox/outbox_table.h"
#include "client/cli/outbox/problem_log.h"
#include "client/cli/outbox/row_fates.h"
#include "client/cli/outbox/row_task.h"

namespace fila::cli {

class SetSender {
 public:
  struct Outcome {
    absl::Status outage;    // if Fila did not answer; no task may then be sent
    bool answered = false;  // Fila did
    bool changed = false;   // so more rows may be ready
  };

  SetSender(const Common& common, OutboxTable& table, BatchSender& sender, RowFates& fates)
      : table_(table), sender_(sender), fates_(fates), warnings_(common) {}

  // `changes` are the round's unlocked rows that open or close a set, and `refused` the ids of its invalid rows.
  // Removes the members that can't go from `tasks`. Fails if the database does.
  absl::StatusOr<Outcome> Send(std::vector<SetChange> changes, const std::set<int64_t>& refused,
                               std::deque<TaskRow>& tasks);

  // Fila has refused the row because `set` is not open. EndStrays decides about it.
  void AddStray(OutboxRow row, std::string set, const absl::Status& refusal);
  // Call it at the end of the round. Returns whether there were any.
  absl::StatusOr<bool> EndStrays();

 private:
  struct Stray {
    OutboxRow row;
    std::string set;
    std::string why;
  };
  // The earlier row that decides about a row of a set.
  struct Obstacle {
    int64_t id = 0;
    bool refused = false;
  };
  struct Marks {
    std::set<int64_t> waiting_opens;
    std::set<int64_t> refused_opens;
    std::set<int64_t> closes;          // a refused open reaches up to the next one
    std::set<int64_t> refused_closes;  // because of their open; earlier refused rows belong to another set
  };
  struct Round {
    std::map<std::string, Marks> sets;
    std::map<int64_t, SetChange> opens;  // that are yet to be sent
    std::map<int64_t, SetChange> closes;
    std::set<std::string> opened;
    std::map<std::string, int64_t> first_waited;  // an open that was sent after other rows had waited for it
    std::vector<Stray> strays;
    Outcome outcome;
  };

  // Leaves out those for which Fila gives no answer.
  std::set<std::string> FindFinished(const std::set<std::string>& names);
  // Finds the opens and closes of these sets, and of their parents, up to the row `last`.
  absl::Status Survey(std::set<std::string> names, int64_t last, std::set<int64_t> refused);
  // Reads these opens into the round. Adds their parents to `names`, and the invalid ones to `refused`.
  absl::Status FetchOpens(std::vector<int64_t> ids, std::set<std::string>& names, std::set<int64_t>& refused);
  std::optional<Obstacle> ObstacleOf(const std::string& set, int64_t id) const;
  // Whether the row can go on. Otherwise it is refused or waits.
  bool Admit(const OutboxRow& row, const std::string& set);
  // The row waits for this open, or is refused with it.
  void Yield(const OutboxRow& row, Obstacle open);
  void WaitFor(const OutboxRow& row, Obstacle obstacle);

  absl::Status SendOpens();
  // Removes and returns the opens that need no other unsent one.
  std::vector<SetChange> NextOpens();
  void EndOpen(const SetChange& open, const absl::Status& result);
  absl::Status SendCloses();
  // Returns false if the row must wait.
  bool TakeResult(const OutboxRow& row, const absl::Status& result);

  OutboxTable& table_;
  BatchSender& sender_;
  RowFates& fates_;
  ProblemLog warnings_;
  Round round_;
  std::set<int64_t> awaited_;  // the latest rows that others wait for
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_SET_SENDER_H_
