// `fila work`: takes tasks, prints them, posts them or runs a command for each, and acknowledges them.
#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <memory>
#include <mutex>
#include <optional>
#include <ostream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/base/private_output.h"
#include "client/cli/base/progress.h"
#include "client/cli/base/stop_signals.h"
#include "client/cli/base/table.h"
#include "client/cli/exec/shell.h"
#include "client/cli/exec/task_variables.h"
#include "client/cli/post/task_poster.h"
#include "client/cli/work/left_behind.h"
#include "client/cli/work/task_printer.h"
#include "client/cli/work/turns.h"
#include "client/cpp/work/sure_handler.h"
#include "common/proto/proto_time.h"
#include "common/text/plural.h"
#include "fila/worker.h"

namespace fila::cli {
namespace {

struct WorkSettings {
  std::string queue;
  std::string worker_id;
  uint64_t count = 1;  // 0: no limit
  absl::Duration wait = absl::Seconds(5);
  client::WorkerOptions::WhenEmpty when_empty = client::WorkerOptions::WhenEmpty::kEnd;
  absl::Duration lease = -absl::InfiniteDuration();  // negative: the queue's
  absl::Duration grace = -absl::InfiniteDuration();  // negative: none
  absl::Duration stuck_after = client::WorkerOptions().stuck_after;
  int parallel = 1;
  std::optional<int> prefetch;  // unset: chosen for printing; otherwise 0
  enum class After { kAck, kLeave } after = After::kAck;
  std::string command;         // empty: none
  std::string then;            // the queue that gets the output or the answer as a task; empty: none
  bool keep_group = false;     // that task gets the group of the current one
  bool keep_priority = false;  // and its priority
  PostSettings post;

  bool prints() const { return command.empty() && !post.given(); }
};

using client::Verdict;

// Printing is fast. Prefetching this many tasks means that it never waits for a dequeue.
constexpr int kPrefetchOfOne = 10;  // with one task at a time, each waits for the previous ack
constexpr int kPrefetchOfMany = 2000;
constexpr size_t kPayloadMax = 1 << 20;
constexpr int kDequeues = 4;  // dequeues at the same time, when tasks may come out of order

std::string QueueOf(const WorkSettings& settings) { return settings.queue.empty() ? "default" : settings.queue; }

// Handles the tasks, on several threads if asked to. Prints and counts the results.
class TaskHandler {
 public:
  TaskHandler(const Common& common, const WorkSettings& settings, Console& console)
      : common_(common),
        settings_(settings),
        console_(console),
        printer_(common.format, prints() ? settings.parallel : 1, console,
                 [this](std::string_view text) { OnUnprinted(text); }),
        progress_(console, "worked", settings.count),
        // Payloads on the terminal are progress enough.
        show_progress_(settings.count != 1 && !(prints() && console.out_is_terminal)) {
    if (settings.command.empty()) return;
    // With --json, stdout contains only JSON objects. On a terminal, the progress bar must not split the command's
    // lines.
    const bool together = console.out_is_terminal && console.err_is_terminal;
    const auto output = common.format == Format::kJson ? ShellOutput::kStderr
                        : together                     ? ShellOutput::kWithErrors
                                                       : ShellOutput::kStdout;
    shell_.emplace(
        settings.command, output, [this](std::string_view text) { progress_.Write(text); }, OutputMax() + 1);
  }

  // Call this before the first task.
  absl::Status Open() {
    if (!settings_.post.given()) return absl::OkStatus();
    auto poster = TaskPoster::Open({.settings = settings_.post,
                                    .result_bytes_max = OutputMax() + 1,
                                    .parallel = settings_.parallel,
                                    .patience = waits_on() ? absl::InfiniteDuration() : settings_.wait,
                                    .show = [this](const std::string& message) { progress_.Say(message); }});
    if (!poster.ok()) return poster.status();
    poster_ = *std::move(poster);
    return absl::OkStatus();
  }

  // Runs on the worker's threads.
  Verdict Handle(const v1::LeasedTask& task, const std::stop_token& stop, client::Worker& worker) {
    if (!prints()) {
      const Turns::Turn turn(turns_, task.task_id(), stop);
      if (!turn.held()) return Verdict::Retry("");  // the worker sends no failure after a stop
      return shell_.has_value() ? RunCommand(task, stop, worker) : Post(task, stop, worker);
    }
    worker_ = &worker;
    const absl::Status shown = printer_.Begin(task);
    if (!shown.ok()) return Verdict::Retry(std::string(shown.message()));
    return settings_.after == WorkSettings::After::kLeave ? Verdict::Leave() : Verdict::Done();
  }

  // Whether it can handle more tasks.
  bool usable() const { return printer_.status().ok() && !unusable_; }

  // Called when the worker begins to stop, for whatever reason.
  void AnnounceStop() const {
    if (shell_.has_value()) shell_->AnnounceStop();
  }

  // Called at the first signal. Running commands finish first, which can take long.
  void Stop() {
    const size_t running = turns_.taken();
    if (!console_.err_is_terminal || running == 0) return;
    progress_.Write(absl::StrCat("fila: work: waiting for ",
                                 NumberOf(running, poster_ ? "open request" : "running command"),
                                 "; press Ctrl-C again to end ", running == 1 ? "it\n" : "them\n"));
  }

  // Called at the second signal. Ends the commands or requests, so that their tasks are returned.
  void Hurry() {
    hurried_ = true;
    if (shell_.has_value()) shell_->EndAll();
    if (poster_) poster_->EndAll();
  }

  // Called for one task at a time.
  void Report(const v1::LeasedTask& task, const Verdict& verdict, const client::Settlement& settlement) {
    const std::lock_guard lock(stderr_mutex_);
    const absl::StatusOr<v1::AckStatus>& status = settlement.status;
    const bool done = status.ok() && (*status == v1::ACK_STATUS_OK || *status == v1::ACK_STATUS_ALREADY_DONE);
    if (verdict.kind == Verdict::Kind::kNotBegun) {
      if (verdict.reason.empty()) return Count(settings_.count > 0 ? kExitFailed : kExitDone);  // an outage
      if (unusable_) {
        unusable_reason_ = verdict.reason;
        return;
      }
      progress_.Say(absl::StrCat("task ", task.task_id(), " was returned, because queue ", settings_.then,
                                 " did not take the next one: ", verdict.reason));
      return Count(kExitFailed);
    }
    const bool nack = verdict.kind == Verdict::Kind::kNack;
    const bool snooze = verdict.kind == Verdict::Kind::kSnooze;
    if (verdict.passed_over && done) return;
    const bool interrupted = !prints() && settlement.interruption != client::Interruption::kNone;
    if ((done && nack) || interrupted) ++nacked_;
    const auto acked = verdict.kind == Verdict::Kind::kAck && done ? TaskPrinter::Acked::kYes : TaskPrinter::Acked::kNo;
    if (acked == TaskPrinter::Acked::kYes) ++acked_;
    if (!prints()) {
      if (common_.format == Format::kJson) {  // otherwise only the command writes to stdout
        progress_.Clear();
        printer_.Print(task, acked);
      }
      if (nack && !interrupted) ReportFailure(task, verdict, settlement.dead);
      if (snooze && done) ReportSnooze(task, verdict);
      if (acked == TaskPrinter::Acked::kYes && !verdict.result_problem.empty()) {
        progress_.Say(absl::StrCat("task ", task.task_id(), ": ", verdict.result_problem));
      }
    } else if (!nack) {
      printer_.End(task, acked);
    }
    if (interrupted) {
      ReportInterruption(task, settlement.interruption);
    } else if (!done) {
      ReportLostLease(task, nack || snooze, status);
    }
    if (show_progress_) progress_.Update(acked_ + nacked_, nacked_);
  }

  // Call this when the worker has ended. Waits for the reader of stdout.
  void Flush() { printer_.Flush(); }

  // Called when the worker has ended with the status `ended`. Returns the exit code. `stopped`: a signal came.
  int Finish(const absl::Status& ended, const client::Worker& worker, bool stopped) {
    if (poster_ && poster_->Close() && !stopped) Count(kExitFailed);
    progress_.Clear();
    if (const absl::Status output = printer_.status(); !output.ok()) {
      console_.err << "fila: work: " << output.message()
                   << (prints() ? "; tasks that were not printed were returned to the queue" : "") << std::endl;
      Count(kExitFailed);
    }
    if (!ended.ok()) Count(Fail(console_, "work", ended));
    if (worker.left_leased() > 0) {
      console_.err << "fila: work: " << NumberOf(worker.left_leased(), "task") << " could not be returned; "
                   << (worker.left_leased() == 1 ? "another worker gets it when its lease expires"
                                                 : "other workers get them when their leases expire")
                   << std::endl;
      if (!stopped) Count(kExitFailed);
    }
    if (unusable_) {
      console_.err << "fila: work: stopped, because " << Escape(unusable_reason_) << "; its task was returned"
                   << std::endl;
      return kExitFailed;
    }
    const uint64_t handled = worker.handled();
    if (stopped && handled < settings_.count) {
      console_.err << "fila: work: stopped by a signal: " << handled << " of " << NumberOf(settings_.count, "task")
                   << (handled == 1 || settings_.count == 1 ? " was" : " were") << " handled, " << acked_
                   << " acknowledged, " << nacked_ + worker.returned() << " returned" << std::endl;
      return exit_code_ == kExitDone ? kExitStopped : exit_code_;
    }
    if (console_.err_is_terminal && settings_.count != 1 && handled > 0) SumUp();
    if (waits_on() || exit_code_ != kExitDone || handled > 0) return exit_code_;
    console_.err << "fila: no task was ready in queue " << QueueOf(settings_)
                 << (settings_.wait > absl::ZeroDuration() ? " within " + absl::FormatDuration(settings_.wait) : "")
                 << std::endl;
    return kExitNothing;
  }

 private:
  bool prints() const { return settings_.prints(); }
  bool waits_on() const { return settings_.when_empty == client::WorkerOptions::WhenEmpty::kWaitOn; }

  // Runs on the printer's thread, perhaps after the last Report. So nothing else would stop an idle worker.
  void OnUnprinted(std::string_view text) {
    worker_.load()->Stop();
    const std::lock_guard lock(stderr_mutex_);
    MakeErrorsPrivate(console_);
    progress_.Write(text);
  }

  static Verdict Hurried() { return Verdict::Retry("the worker was stopped", absl::ZeroDuration()); }

  Verdict Post(const v1::LeasedTask& task, const std::stop_token& stop, client::Worker& worker) {
    Verdict verdict = poster_->Post(task, stop, worker);
    if (verdict.kind == Verdict::Kind::kAck) return Succeed(task, std::move(verdict.result));
    return hurried_ && verdict.kind == Verdict::Kind::kNack ? Hurried() : verdict;
  }

  Verdict RunCommand(const v1::LeasedTask& task, const std::stop_token& stop, client::Worker& worker) {
    CheckpointFile checkpoint(task.checkpoint(),
                              [&](std::string text) { return SaveCheckpoint(task, std::move(text), worker); });
    const auto report = [&](std::string_view line) { worker.ReportProgress(task, ParseProgress(line)); };
    CommandEnd end = shell_->Run(task.payload(), VariablesOf(task), stop, report, &checkpoint);
    const bool done = end.problem.empty() && end.snooze.empty();
    const absl::Status saved = done ? absl::OkStatus() : checkpoint.Finish();
    const std::string& problem = end.problem;
    if (end.output_lost) return BecomeUnusable("the output of the command can't be written");
    if (!problem.empty() && hurried_) return Hurried();
    // A misspelt command would turn the whole queue into dead letters. So stop if the first command can't be found. If
    // one ran before, only something inside the command was not found.
    if (!end.started && !command_ran_) {
      return BecomeUnusable(absl::StrCat("the command can't be run (", problem, ")"));
    }
    command_ran_ = true;
    if (done) return Succeed(task, std::move(end.output));
    // Otherwise the task could be handed back for ever, without getting anywhere.
    if (problem.empty() && absl::IsInvalidArgument(saved)) return Verdict::Retry(std::string(saved.message()));
    if (problem.empty()) return ParseSnooze(end.snooze);
    const std::string reason = absl::StrCat("the command ", problem);
    Verdict failed = end.rejects ? Verdict::Reject(reason) : Verdict::Retry(reason);
    failed.stack_trace = std::move(end.errors);
    return failed;
  }

  // The command can't learn of a refusal, so its user must.
  absl::Status SaveCheckpoint(const v1::LeasedTask& task, std::string checkpoint, client::Worker& worker) {
    absl::Status saved = worker.SaveCheckpoint(task, std::move(checkpoint));
    const bool refused = absl::IsInvalidArgument(saved) || absl::IsFailedPrecondition(saved);
    if (refused && !warned_of_checkpoint_.exchange(true)) {
      progress_.Say(
          absl::StrCat("task ", task.task_id(), ": its checkpoint was refused (logged only once): ", saved.message()));
    }
    return saved;
  }

  // The worker stops, and the attempt does not count.
  Verdict BecomeUnusable(std::string reason) {
    unusable_ = true;
    return Verdict::NotBegun(std::move(reason));
  }

  // The most that a task can have as its result, or as its payload.
  size_t OutputMax() const { return settings_.then.empty() ? client::kResultBytesMax : kPayloadMax; }

  // The command's output, or the endpoint's answer, is the result of the task, or the next task.
  Verdict Succeed(const v1::LeasedTask& task, std::string output) const {
    const bool too_long = output.size() > OutputMax();
    Verdict verdict = Verdict::Done();
    if (settings_.then.empty()) {
      if (too_long) verdict.result_problem = "only the first 64 KiB of its output are kept as its result";
      output.resize(std::min(output.size(), client::kResultBytesMax));
      verdict.result = std::move(output);
      return verdict;
    }
    if (too_long) {
      return Verdict::Reject("a follow-up task can never be added: the output has over 1 MiB, too much for a task");
    }
    v1::EnqueueRequest& next = verdict.follow_ups.emplace_back();
    next.set_queue(settings_.then);
    next.mutable_task()->set_payload(std::move(output));
    if (settings_.keep_group) next.mutable_task()->set_group(task.group());
    if (settings_.keep_priority) next.mutable_task()->set_priority(task.priority());
    return verdict;
  }

  void ReportFailure(const v1::LeasedTask& task, const Verdict& verdict, bool dead) {
    if (dead) {
      progress_.Say(absl::StrCat("task ", task.task_id(), verdict.reject ? " was rejected" : " failed its last attempt",
                                 " and is now a dead letter: ", verdict.reason));
      progress_.Say(absl::StrCat("to bring it back: fila dlq redrive --queue ", QueueOf(settings_), " --task-id ",
                                 ShellWord(task.task_id())));
    } else {
      progress_.Say(absl::StrCat("task ", task.task_id(), " was returned: ", verdict.reason));
    }
    // A worker without a limit succeeds when it is stopped: another worker or attempt can handle the failed tasks.
    if (settings_.count > 0) Count(kExitFailed);
  }

  void ReportSnooze(const v1::LeasedTask& task, const Verdict& verdict) {
    const std::string group = verdict.whole_group && !task.group().empty() ? " with its group " + task.group() : "";
    progress_.Say(absl::StrCat("task ", task.task_id(), " was snoozed", group, " for ",
                               absl::FormatDuration(verdict.delay), verdict.reason.empty() ? "" : ": ",
                               verdict.reason));
  }

  void ReportInterruption(const v1::LeasedTask& task, client::Interruption why) {
    const std::string what =
        why == client::Interruption::kTimedOut
            ? absl::StrCat(" timed out after ", absl::FormatDuration(FromProto(task.time_limit())))
            : " was cancelled or released, or its lease has expired, or a new time limit has passed";
    progress_.Say(absl::StrCat("task ", task.task_id(), what,
                               poster_ ? "; its connection was closed" : "; its command was killed"));
    if (settings_.count > 0) Count(kExitFailed);
  }

  void ReportLostLease(const v1::LeasedTask& task, bool nack, const absl::StatusOr<v1::AckStatus>& status) {
    progress_.Clear();
    const std::string what = absl::StrCat("task ", task.task_id());
    if (!status.ok()) {
      const char* const done = nack ? " failed, and could not be returned" : " is done, but was not acknowledged";
      return Count(Fail(console_, absl::StrCat(what, done, ", so it may be delivered again"), status.status()));
    }
    console_.err << "fila: " << Escape(what) << " was not " << (nack ? "returned" : "acknowledged")
                 << (nack ? ": its lease had expired" : ": its lease had expired and it was delivered again")
                 << ", or it timed out, or an operator cancelled or released it [" << v1::AckStatus_Name(*status) << "]"
                 << std::endl;
    Count(kExitFailed);
  }

  void SumUp() {
    const absl::Duration took = absl::Now() - began_;
    console_.err << "fila: work: " << NumberOf(acked_, "task") << " acknowledged";
    if (nacked_ > 0) console_.err << ", " << NumberOf(nacked_, "attempt") << " failed";
    console_.err << absl::StreamFormat(" in %.1f s (%s/s)", absl::ToDoubleSeconds(took),
                                       Rate(static_cast<double>(acked_) / absl::ToDoubleSeconds(took)))
                 << std::endl;
  }

  // The exit code of an unknown outcome has priority over that of a failure.
  void Count(int exit_code) { exit_code_ = std::max(exit_code_, exit_code); }

  const Common& common_;
  const WorkSettings& settings_;
  Console& console_;
  TaskPrinter printer_;
  Progress progress_;
  const bool show_progress_;
  std::optional<Shell> shell_;          // with --exec
  std::unique_ptr<TaskPoster> poster_;  // with --post
  Turns turns_;
  std::mutex stderr_mutex_;  // keeps unprinted tasks out of the messages of Report
  std::atomic<client::Worker*> worker_{nullptr};
  std::atomic<bool> hurried_{false};
  std::atomic<bool> command_ran_{false};
  std::atomic<bool> unusable_{false};
  std::atomic<bool> warned_of_checkpoint_{false};
  std::string unusable_reason_;
  const absl::Time began_ = absl::Now();
  uint64_t acked_ = 0;
  uint64_t nacked_ = 0;
  int exit_code_ = kExitDone;
};

client::WorkerOptions WorkerOptionsOf(const WorkSettings& settings) {
  client::WorkerOptions options{.queue = settings.queue,
                                .worker_id = settings.worker_id,
                                .lease_duration = std::max(settings.lease, absl::ZeroDuration()),
                                .wait = settings.wait,
                                .tasks_max = settings.count,
                                .when_empty = settings.when_empty,
                                .log = [](const std::string&) {}};  // Report says it all in its own words
  if (settings.prints()) {
    // Only one thread prints.
    options.prefetch = settings.prefetch.value_or(settings.parallel > 1 ? kPrefetchOfMany : kPrefetchOfOne);
    options.dequeues = settings.parallel > 1 ? kDequeues : 1;
    options.stuck_after = absl::ZeroDuration();  // a slow reader of stdout is no fault
  } else {
    options.parallelism = settings.parallel;
    options.prefetch = settings.prefetch.value_or(0);
    options.stuck_after = settings.stuck_after;
    if (settings.grace >= absl::ZeroDuration()) options.grace = settings.grace;
  }
  return options;
}

int RunWork(const Common& common, const WorkSettings& settings, Console& console) {
  if (settings.prints()) MakeOutputPrivate(console);  // otherwise it is the log of the user's own command
  IgnoreSigpipe();
  std::atomic<bool> stopped{false};
  StopSignals signals;
  TaskHandler handler(common, settings, console);
  if (const absl::Status opened = handler.Open(); !opened.ok()) {
    const bool wrong_use = absl::IsInvalidArgument(opened);
    console.err << "fila: " << Escape(std::string(opened.message())) << (wrong_use ? " (fila work --help)" : "")
                << std::endl;
    return wrong_use ? kExitWrongUse : kExitFailed;
  }
  client::Client client(OptionsOf(common));
  client::Worker worker(client, WorkerOptionsOf(settings),
                        client::SureHandler{[&](const v1::LeasedTask& task, const std::stop_token& stop) {
                          Verdict verdict = handler.Handle(task, stop, worker);
                          if (!handler.usable()) worker.Stop();
                          return verdict;
                        }},
                        [&](const v1::LeasedTask& task, const Verdict& verdict, const client::Settlement& settlement) {
                          handler.Report(task, verdict, settlement);
                          if (!handler.usable()) worker.Stop();
                        });
  const std::stop_callback on_stopping(worker.stopping_token(), [&handler] { handler.AnnounceStop(); });
  signals.OnStop(
      [&] {
        stopped = true;
        worker.Stop();
        handler.Stop();
      },
      [&] {
        worker.Hurry();
        handler.Hurry();
      });
  const absl::Status ended = worker.Wait();
  handler.Flush();
  signals.Forget();
  const int exit_code = handler.Finish(ended, worker, stopped);
  const bool drained = settings.count == 0 && !stopped && (exit_code == kExitDone || exit_code == kExitNothing);
  if (drained && settings.prints()) NoteLeftBehind(common, QueueOf(settings), console);
  if (worker.abandoned() > 0) std::_Exit(exit_code);  // those threads still use `handler`; all output is flushed
  return exit_code;
}

// Reads the value of --then-keep, or returns the problem.
std::string StoreKept(const std::string& text, WorkSettings& to) {
  for (const absl::string_view part : absl::StrSplit(text, ',')) {
    const std::string word(absl::StripAsciiWhitespace(part));
    if (std::string problem = ChoiceProblem(word, {"group", "priority"}); !problem.empty()) return problem;
    (word == "group" ? to.keep_group : to.keep_priority) = true;
  }
  return "";
}

}  // namespace

void DeclareWork(Command fila) {
  auto& to = fila.New<WorkSettings>();
  const Command work = fila.Add(
      "work", "take tasks, print them, post them or run a command for each, and acknowledge them", to, RunWork);
  work.Queue("--queue", to.queue, "queue [default]");
  work.Text("--id", to.worker_id, "name of this worker, shown by fila worker list and fila task get", WorkerIdProblem);
  work.Number("--count", to.count,
              "stop after this many deliveries, retries included; 0: run until Ctrl-C or SIGTERM [1]", 0, kCountMax);
  const Option wait =
      work.Duration("--wait", to.wait, "stop after this long without a task; exit code 3 if none came at all",
                    absl::ZeroDuration(), absl::Hours(24));
  work.Duration("--lease", to.lease, "if this worker dies, others get its tasks after this time [the queue's lease]",
                absl::Seconds(1), absl::Hours(12));
  work.Number("--parallel", to.parallel, "tasks to handle at a time; with more than 1, their order can change [1]", 1,
              1000);
  work.Number("--prefetch", to.prefetch,
              "tasks to hold in reserve, which other workers then can't get [0 with --exec or --post]", 0, 10'000);
  const Option leave = work.Flag("--no-ack", to.after, WorkSettings::After::kLeave,
                                 "don't acknowledge; another worker gets the task when its lease ends");
  const Option exec = work.Text(
      "--exec", to.command,
      "run this shell command for each task, with the payload on its stdin and FILA_TASK_ID, FILA_QUEUE, FILA_ATTEMPT, "
      "FILA_ATTEMPTS_SINCE_REDRIVE, FILA_SNOOZES, FILA_GROUP, FILA_PRIORITY, FILA_SET, FILA_HEADER_<NAME>, "
      "FILA_HEADERS (JSON), TRACEPARENT and TRACESTATE in its environment; it reports "
      "progress with: echo 3/10 a note > $FILA_PROGRESS; exit code 0 acknowledges the task, 65 rejects it for good, "
      "any other returns it for a retry; to snooze the task, it exits with 0 after: echo 60s: a reason > $FILA_SNOOZE "
      "(or, for its whole group: echo group 60s); the file $FILA_CHECKPOINT has what the last delivery wrote to it, "
      "and [ -s $FILA_STOPPING ] tells whether the worker is stopping",
      CommandProblem);
  DeclarePost(work, to.post).Excludes(exec.Excludes(leave)).Excludes(leave);
  const Option then = work.Queue("--then", to.then,
                                 "with --exec or --post: add the output or the answer as a task to this queue, if and "
                                 "only if its own task is done");
  work.Value(
          "--then-keep",
          "with --then: what the new task takes over from the current one: group, priority or group,priority [nothing]",
          [&to](const std::string& text) { return StoreKept(text, to); })
      .Repeated()
      .Needs(then);
  const Option grace = work.Duration("--grace", to.grace,
                                     "with --exec or --post: after Ctrl-C or SIGTERM, end the commands or requests "
                                     "that still run after this time, and return their tasks [no limit]",
                                     absl::ZeroDuration(), absl::Hours(24));
  work.Duration(
          "--stuck-after", to.stuck_after,
          "with --exec: exit with 1 if all commands should have ended this long ago, but can't be killed or can't "
          "write their output; 0: never",
          absl::ZeroDuration(), absl::Hours(24))
      .Needs(exec);
  work.Check([&to, wait, then, grace](const Console&) {
    if (to.prints() && then.given()) return "--then requires --exec or --post";
    if (to.prints() && grace.given()) return "--grace requires --exec or --post";
    // A worker without a limit runs until it is stopped, unless --wait is given.
    if (to.count == 0 && !wait.given()) to.when_empty = client::WorkerOptions::WhenEmpty::kWaitOn;
    return "";
  });
}

}  // namespace fila::cli
