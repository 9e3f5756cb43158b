// Tells an endpoint that is down or overloaded from tasks that crash it, by how different tasks fare. It decides when
// to slow down, and which failures use an attempt (docs/clients/webhooks.md). Pure.
//
// A *row* is the failures since a task last got through. While the worker is slow, each *turn* sends one task, the
// *probe*. A *suspect* is a task whose request has broken, or found nobody, twice. Turns come after growing pauses,
// and also whenever a snooze ends that the endpoint has asked for.
#ifndef FILA_CLIENT_CLI_POST_ENDPOINT_HEALTH_H_
#define FILA_CLIENT_CLI_POST_ENDPOINT_HEALTH_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>

#include "absl/time/time.h"

namespace fila::cli {

// What a request has shown of the endpoint.
enum class Reply {
  kNothing,  // we ended the request
  kUnreachable,
  kBroken,   // the handler has probably run, but no complete answer came from it
  kAbsent,   // a proxy says that the application is not there; but this task may have crashed it
  kBusy,     // 429
  kThrough,  // any other answer
};

// Not thread-safe.
class EndpointHealth {
 public:
  struct Ticket {
    std::string name;                       // of the task; End can also get that of its group
    std::optional<absl::Duration> put_off;  // set: don't send the task, but snooze it for this time
    bool probe = false;
    bool suspect = false;
    bool known = false;          // it has failed in two rows, so others have got through in between
    bool after_failure = false;  // the endpoint may have been down before this request
  };

  // Call End for each ticket that is not put off. `now` counts from any fixed start.
  Ticket Begin(std::string task_id, absl::Duration now);
  // If a failure should use no attempt, returns how long to snooze the task instead. `asked` is the snooze that the
  // endpoint has asked for.
  std::optional<absl::Duration> End(const Ticket& ticket, Reply reply, std::optional<absl::Duration> asked,
                                    absl::Duration now);

  bool slow() const;
  // When a snoozed task needs a turn, regardless of the pauses; infinite if none does.
  absl::Duration NextDue() const;
  void OpenTurn(absl::Duration planned);  // the time at which it should have come
  bool turn_open() const { return turn_open_; }

 private:
  struct Record {
    uint64_t row = 0;               // of its last failure
    uint64_t turn = 0;              // in which it was last passed over
    int breaks = 0;                 // not counting repeats in a row that used no attempt
    int rows = 0;                   // in which it broke
    int waits = 0;                  // snoozes in this row
    int put_offs = 0;               // snoozes for another suspect, since it was last sent
    int asks = 0;                   // snoozes that the endpoint has asked for, since any other failure
    Reply reply = Reply::kNothing;  // the last
    bool blamed = false;            // its further failures in this row use attempts
  };

  std::optional<absl::Duration> PutOff(const Ticket& ticket, Record& record, absl::Duration now);
  bool MayProbeAgain(const Record& record) const;
  void ExpectBack(absl::Duration due);
  absl::Duration NextWait(const std::string& name, Record& record) const;

  std::unordered_map<std::string, Record> records_;  // of tasks that have failed
  uint64_t row_ = 1;
  int failed_ = 0;      // different tasks in this row, apart from suspects
  int all_failed_ = 0;  // the same with suspects
  absl::Duration last_failure_;
  int limited_ = 0;  // positive: the endpoint has slowed us with 429, and few tasks have got through since
  int suspects_open_ = 0;
  std::multiset<absl::Duration> due_;  // ends of snoozes that have had no turn yet
  int due_turns_ = 0;                  // turns for those, in this row
  int new_probes_ = 0;                 // since the last probe with a task that had failed before
  uint64_t turn_ = 0;
  bool turn_open_ = false;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_POST_ENDPOINT_HEALTH_H_
