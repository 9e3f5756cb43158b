// Draws random commands of every kind for pinned_log_test.cc. They are written in protobuf's text format, so that this
// file also compiles with the protos of a release.
#ifndef FILA_TESTS_UNIT_PINNED_LOG_H_
#define FILA_TESTS_UNIT_PINNED_LOG_H_

#include <google/protobuf/text_format.h>
#include <google/protobuf/unknown_field_set.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/invariant.h"
#include "fila/storage/v1/command.pb.h"
#include "server/queue/rows/lookup.h"

namespace fila::queue::testing {

// (a|b) draws one of its parts, [5 a] is left out before apply version 5, and $name is another rule or a Value().
// Put all that you add into brackets with a new version, or the older logs change.
inline const std::map<std::string_view, std::string_view> kPinnedGrammar = {
    {"first", "(enqueue {$enqueue}|$lease|$lease|ack {$ack}|$nack|$extend|$release|$redrive)"},
    {"command", "($first|$first|$first|$first|$first|($change|$operate|$plan|$plan))"},
    {"change", R"((complete {ack {$held leases {$token}} follow_ups {$enqueue} (|follow_ups {$enqueue})}
        |[7 enqueue_several {parts {$enqueue} parts {$enqueue} atomic: $bool}]
        |cancel {$queue tasks {$seen} tasks {$seen} (|states: 1 states: 5)}|run {$queue tasks {$seen} tasks {$seen}}
        |[7 (erase {$queue number: $number tasks: $kept tasks: $kept}|revoke {scope: 's' keys: 'r(0|1|2)'})]))"},
    {"operate", R"((configure_queue {$queue $call settings {$setting $setting $setting} (|||create: true)
                                     [7 apply_to_existing: $bool]}
        |configure_queue {$queue $call settings {$setting enqueues_paused: false deliveries_paused: false}}
        |[6 configure_group {$queue $group $request change_rate: $bool change_limit: $bool change_pause: $bool
             [10 change_weight: $bool change_max_tasks: $bool]
             settings {(|deliveries_per_1000s: (0|2000) burst: 2) (|max_leased: (0|2)) (|||paused: true)
                       [10 (|weight: (1|3)) (||max_tasks: (0|9))]}}]
        |([9 clock {seen_revision: $revision lag_us: (1|3)000000 from_us: $now catch_up: $bool}]
          |verify {begin: true}|purge_queue {$queue $request (|number: $number)}
          |delete_queue {$queue number: $number force: $bool})))"},
    {"plan", R"((change_schedule {name: $schedule $request next_us: $now (pause: true|resume: true|remove: true|$create
                                  |$create replaces: 'q(0|1)'|$create)}
        |tick {ticks {schedule: $schedule $due tasks {time_us: $now task_id: '$id'} next_us: $now now_us: $now}}
        |[5 change_set {name: $set $request open {follow_up {$queue tasks {$content [6 (|set: $set)]}}
                                                  abandon_after_us: (2|30)000000 [6 count_redriven: $bool]
                                                  [10 (|||require_success: true)]}}]
        |[5 change_set {name: $set number: $opened (close: true|remove: true)
                        [10 (|accept_failures: true|$request (cancel|redrive) {$members})]}]))"},
    {"create", "create {every_us: (1|2)000000 enqueue {$queue tasks {$content [6 (|$key)]}} [5 skip_overlap: $bool]}"},
    {"enqueue", R"($queue $task (||$task|$task $task $task) atomic: $bool dedup_window_us: (0|1|20)000000
        max_attempts: (0|2|4) [3 $call] [6 temporary: $bool (||||run_of: $schedule)])"},
    {"task", R"(tasks {task_id: '($id|$id|$id|$old)' $content (|||delay_us: $span)
        [3 (|$group) (||priority: (1|9)) (||||ttl_us: $span)] [5 (||||time_limit_us: $span) (||set: $set|[6 $key])]
        [10 (|request: $serial|request: $serial|request: 1) (||||webhook_id: 'w')]})"},
    {"content", R"(payload: (''|'x'|'x'|'x'|'x'|('\377'|'$long'))
        (||||headers {name: 'fila-revoke-key' value: 's/r(0|1|2|$id)'}) [6 (||||traceparent: 'p' tracestate: 's')])"},
    {"key", "replace_key: 'k(0|1)' (|max_delay_us: $span)"},
    {"lease", R"(lease {$queue max_tasks: (1|2|3|30) $duration $worker (|$request) [3 (||||max_bytes: 100)]
        [5 (|||||text_only: true (|task_ids: '$old' task_ids: '$old' task_ids: '$old'))] [8 (||prefetch: 1)]})"},
    {"ack", "$held leases {$token (||||$worker) [3 (|result: 'r')] [5 (||result_problem: 'p')]}"},
    {"nack", R"(nack {$held leases {$token $progress [10 (||reason: 'own') (||stack_trace: 'mine')]}
        (|delay_us: $span) reason: 'why' [3 (|||||reject: true)]
        [6 (|snooze: true whole_group: $bool)] [7 (|stack_trace: 'at (a|b)')] [8 backoff: $bool]})"},
    {"extend", "extend {$held leases {$token $progress} $duration [3 $call] [10 (||no_retry: true)]}"},
    {"release",
     "release {$held leases {$token [9 (|checkpoint: 'r')]} delivery: (0|0|1) [3 by_holder: $bool] [7 begun: $bool]}"},
    {"redrive", R"(redrive {$queue [3 $request (|next: 7)] (max_tasks: (1|1|20)|$named|$named|$named)})"},
    {"named", R"(task_ids: '$old' task_ids: '$dead' [3 (|interval_us: $span) (|to {queue: 'q(0|1|2)'})]
        [5 (|max_bytes: 1 part: 1 redriven_before: 1)])"},
    {"setting", R"((dedup_window_us: (0|$span)|max_attempts: (0|1|3|6)|lease_duration_us: (0|$span)
        |retry_delay_us: (0|$span) retry_delay_max_us: (0|9000000)|(enqueues_paused|deliveries_paused): true
        |default_ttl_us: (0|$span|60000000)|drop_expired: $bool|ordered_groups: $bool|ordered_groups: $bool
        |dead_retention_us: (0|$span)|(max_tasks: (0|0|40)|max_bytes: (0|0|20000))|max_leased: (0|0|5)
        |deliveries_per_1000s: (0|0|5000) burst: (1|4) [7 (|rate_detail {period_us: 900000000 catch_up: true})]
        |[5 time_limit_us: (0|$span)]|[5 max_leased_per_group: (0|1|3)] [10 max_tasks_per_group: (0|0|15)]
        |[6 group_deliveries_per_1000s: (0|700|3000) group_burst: (1|2)]
        |[7 keep_done_us: (0|5|60|60)000000 keep_done_bytes: (0|9000)]))"},
    {"duration", "lease_duration_us: $span [3 default_duration: $bool]"},
    {"progress", "[5 (|progress {done: 1 total: 2 note: 'n'})] [9 (|checkpoint: '(|c|d)' checkpoint_number: (0|1|2))]"},
    {"worker", "worker_id: 'w(0|1|2|3|4|5)'"},
    {"group", "group: 'g(0|1|2)'"},
    {"request", "request_id: '$serial'"},
    {"call", "call: $serial"},
    {"span", "(3|10|40)00000"},
    {"bool", "(true|false)"}};

class PinnedCommands {
 public:
  explicit PinnedCommands(uint32_t seed) : random_(seed) {}

  uint32_t Below(size_t end) { return static_cast<uint32_t>(random_() % end); }

  // Some are late copies of earlier ones.
  storage::v1::Command Next(const Table& table, uint32_t version, int64_t now_us) {
    if (!drawn_.empty() && Below(10) == 0) return Recent(drawn_, 6);
    table_ = &table;
    version_ = version == 1 ? 3 : version;  // only leaders after the first release name 1
    now_us_ = now_us;
    const std::string text = Expand(version == 2 ? "$first" : "$command");
    FILA_INVARIANT(google::protobuf::TextFormat::MergeFromString(text, &drawn_.emplace_back()), text);
    return drawn_.back();
  }

  void Note(const storage::v1::LeaseOutcome& outcome) {
    for (const auto& task : outcome.tasks()) leases_.push_back({outcome.queue(), task.task_id(), task.token()});
  }

 private:
  struct Held {
    std::string queue = "q0";
    std::string task_id = "none";
    uint64_t token = 1;
  };

  template <typename T>
  T Recent(const std::vector<T>& all, size_t among) {
    return all[all.size() - 1 - Below(std::min(all.size(), among))];
  }

  std::string Expand(std::string_view rule) {
    std::string text;
    for (const char *at = rule.data(), *end = at + rule.size(); at < end;) {
      const char opening = *at++;
      const char* from = at;
      if (opening == '$') {
        while (at < end && std::islower(*at) != 0) ++at;
        const auto other = kPinnedGrammar.find({from, at});
        text += other != kPinnedGrammar.end() ? Expand(other->second) : Value({from, at});
      } else if (opening == '(' || opening == '[') {
        std::vector<std::string_view> parts;
        for (int depth = 1; depth > 0; ++at) {
          depth += (*at == '(' || *at == '[') - (*at == ')' || *at == ']');
          if (depth != 0 && (depth != 1 || *at != '|')) continue;
          parts.emplace_back(from, at);
          from = at + 1;
        }
        if (opening == '(') {
          text += Expand(parts[Below(parts.size())]);
        } else if (version_ >= std::strtoul(parts[0].data(), nullptr, 10)) {
          text += Expand(parts[0].substr(parts[0].find(' ')));
        }
      } else {
        text += opening;
      }
    }
    return text;
  }

  // Of the set that was drawn last, as if they were in the first queue.
  std::string SomeMembers() {
    const std::string set = FieldOfRow("s" + name_, 2);
    const std::string queue = std::to_string(FindQueue(*table_, "q0").value_or(QueueRow()).number);
    std::string from = "y";
    RowWriter(&from).BigEndian64(std::stoull(set));
    std::string text;
    table_->Scan(from, from + '\377', [&](std::string_view key, auto) {
      const uint64_t member = RowReader(key.substr(from.size())).BigEndian64();
      text += "members {set: " + set + " number: " + std::to_string(member) + " queue_number: " + queue + "} ";
      return true;
    });
    return text;
  }

  // Those that read a row take the queue, schedule or set that was drawn last.
  std::string Value(std::string_view name) {
    using std::to_string;
    if (name == "queue") return "queue: '" + (queue_ = Expand("q(0|0|0|0|1|1|1|(2|3|4|5|6|7|8|9))")) + "'";
    if (name == "schedule" || name == "set") return "'" + (name_ = Expand("n(0|1|2)")) + "'";
    if (name == "held") return "queue: '" + (held_ = Recent(leases_, 6)).queue + "'";
    if (name == "token") return "task_id: '" + held_.task_id + "' token: " + to_string(held_.token);
    if (name == "id") return to_string(++ids_);
    if (name == "old") return to_string(ids_ - Below(20));
    if (name == "serial") return to_string(++serial_);
    if (name == "now") return to_string(now_us_);
    if (name == "long") return std::string(kLineContentBytesMax + 1, 'y');
    if (name == "revision") return FieldOfRow("t", 2);
    if (name == "opened") return FieldOfRow("s" + name_, 2);
    if (name == "due") return "number: " + FieldOfRow("K" + name_, 3) + " seen_us: " + FieldOfRow("K" + name_, 5);
    if (name == "members") return SomeMembers();
    const QueueRow queue = FindQueue(*table_, queue_).value_or(QueueRow());
    if (name == "number") return to_string(queue.number);
    if (name == "kept") return to_string(queue.history.newest - Below(5));
    std::string key;
    std::string bytes;
    std::string task_id = Value("old");
    if (name == "dead") {
      table_->Scan(SequenceKey(RowKind::kDead, queue.number, 0, &key),
                   SequenceKey(RowKind::kDead, queue.number, kNoSequence, &bytes), [&](auto, auto value) {
                     task_id = value;
                     return false;
                   });
      return task_id;
    }
    FILA_INVARIANT(name == "seen", "no such rule: " + std::string(name));
    TaskRow row;
    FindTask(*table_, queue, task_id, &key, &bytes, &row);
    return "task_id: '" + task_id + "' place: " + to_string(row.sequence) + " due_us: " + to_string(row.due_us);
  }

  std::string FieldOfRow(const std::string& key, int number) const {
    std::string bytes;
    google::protobuf::UnknownFieldSet fields;
    if (!table_->Get(key, &bytes) || !fields.ParseFromString(bytes)) return "0";
    for (int i = 0; i < fields.field_count(); ++i) {
      if (fields.field(i).number() == number) return std::to_string(fields.field(i).varint());
    }
    return "0";
  }

  std::mt19937 random_;
  const Table* table_ = nullptr;
  uint32_t version_ = 0;
  int64_t now_us_ = 0;
  uint32_t ids_ = 100;
  uint32_t serial_ = 0;
  std::string queue_;
  std::string name_;
  Held held_;
  std::vector<Held> leases_ = {Held()};
  std::vector<storage::v1::Command> drawn_;
};

}  // namespace fila::queue::testing

#endif  // FILA_TESTS_UNIT_PINNED_LOG_H_
