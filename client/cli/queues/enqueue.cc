// `fila enqueue`: adds one task, copies of it, one task per file or one per line of stdin.
#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <cstdlib>
#include <deque>
#include <istream>
#include <memory>
#include <mutex>
#include <optional>
#include <ostream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "client/cli/base/interruptible_input.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/base/progress.h"
#include "client/cli/base/stop_signals.h"
#include "client/cli/base/unread_input.h"
#include "client/cli/queues/await_result.h"
#include "client/cli/queues/caller_trace.h"
#include "client/cli/queues/indented_json.h"
#include "client/cli/queues/line_reader.h"
#include "client/cli/queues/notes.h"
#include "client/cli/queues/task.h"
#include "client/cpp/base/call_ids.h"
#include "common/base/uuid.h"
#include "common/proto/proto_time.h"
#include "common/text/names.h"
#include "common/text/text_file.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

struct EnqueueSettings {
  std::string queue;
  std::string payload;
  std::vector<std::string> files;  // each contains one payload
  std::string task_id;
  std::string set;
  std::optional<absl::Time> at;
  TaskFields task;
  uint64_t count = 1;
  std::optional<InputKind> kind;  // by default, lines are text, and files keep their bytes
  bool skip_blank = false;
  enum class Source { kText, kLines, kFiles } source = Source::kText;
  enum class Until { kAdded, kEnded } until = Until::kAdded;  // kEnded: wait for the task's result
};

constexpr size_t kWindowTasks = 4000;              // tasks that were read but not answered yet
constexpr size_t kWindowBytes = size_t{16} << 20;  // the same limit in bytes, on a fast link
constexpr size_t kWindowBytesFirst = size_t{256} << 10;
constexpr size_t kWindowBytesMin = size_t{32} << 10;
constexpr size_t kBytesBesidePayload = 48;  // mostly the id
constexpr size_t kReceiptBytes = 8 << 10;   // write receipts at this size, or when all answers are in
// How long a line such as "{" waits for the lines that show whether it begins a JSON document.
constexpr std::chrono::seconds kLookAheadTime{2};
constexpr size_t kLookAheadLinesMax = 100;

std::string ReceiptLine(const Common& common, const client::Enqueued& enqueued) {
  if (common.format == Format::kPeople) {
    return absl::StrCat("ACK task_id=", enqueued.receipt.task_id(), " lamport=", enqueued.lamport,
                        enqueued.receipt.duplicate() ? " duplicate" : "");
  }
  nlohmann::ordered_json json = ToJson(enqueued.receipt);
  json["lamport"] = enqueued.lamport;
  return Print(json);
}

// Says what became of the task that a duplicate repeats. Empty if there is none, or the node's warning has said it.
std::string DuplicateNote(const v1::Receipt& receipt) {
  const auto note = [&receipt](const char* state) {
    return absl::StrCat("task ", Escape(receipt.task_id()), " was added before and ", state);
  };
  switch (receipt.first_state()) {
    case v1::FIRST_TASK_STATE_READY:
      return note("is ready");
    case v1::FIRST_TASK_STATE_LEASED:
      return note("is leased to a worker");
    case v1::FIRST_TASK_STATE_DELAYED:
      return note("is delayed");
    case v1::FIRST_TASK_STATE_DONE:
      return note("is done");
    case v1::FIRST_TASK_STATE_DEAD:
      return receipt.has_warning() ? "" : note("is a dead letter");
    case v1::FIRST_TASK_STATE_CANCELLED:
      return receipt.has_warning() ? "" : note("was cancelled or replaced");
    default:
      return "";
  }
}

// Advice for a task that may have been added: with the same id, it can't be added twice.
std::string RepeatAdvice(const std::string& task_id) { return absl::StrCat("repeat it with --task-id ", task_id); }

v1::NewTask MakeTask(const EnqueueSettings& settings, std::string payload) {
  v1::NewTask task = ToTask(settings.task, std::move(payload));
  task.set_task_id(settings.task_id);
  client::FillIds(task);  // not left to the library, because an error message must contain the id
  task.set_set(settings.set);
  if (settings.at.has_value()) *task.mutable_deliver_at() = ToProto(*settings.at);
  return task;
}

// Whether all tasks were sent.
enum class Extent { kAll, kUntilSignal };

// Sends tasks with the library, and prints the answers in the order of the tasks. The number of unanswered tasks is
// limited.
class OrderedSender {
 public:
  OrderedSender(const Common& common, const EnqueueSettings& settings, Console& console, uint64_t total)
      : common_(common),
        settings_(settings),
        console_(console),
        progress_(console, "enqueue", total),
        client_(OptionsOf(common)) {}

  // Sends a task. Returns false, without sending it, if stdout can't be written: nobody would see the receipt.
  // `position` is the number of its line, file or copy, from 1.
  bool Send(uint64_t position, std::string payload) {
    const size_t bytes = payload.size();
    // The library sends tasks with the same key one by one, so those read ahead would only use up their timeouts.
    const size_t window_tasks = settings_.task.replace_key.empty() ? kWindowTasks : 1;
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] {
      const size_t in_flight = bytes_ + slots_.size() * kBytesBesidePayload;
      return slots_.empty() || (slots_.size() < window_tasks && in_flight + bytes <= window_bytes_);
    });
    if (!output_.ok()) return false;
    bytes_ += bytes;
    const uint64_t number = first_ + slots_.size();
    v1::NewTask task = MakeTask(settings_, std::move(payload));
    slots_.push_back({.position = position, .bytes = bytes, .task_id = task.task_id(), .result = std::nullopt});
    lock.unlock();
    trace_.Stamp(&task);
    const absl::Status accepted = client_.EnqueueAsync(
        settings_.queue, std::move(task),
        [this, number](absl::StatusOr<client::Enqueued> result) { Put(number, std::move(result)); });
    if (!accepted.ok()) Put(number, accepted);
    return true;
  }

  // Like Send, for a task that could not be read: reports `why` in its place.
  bool Skip(uint64_t position, const absl::Status& why) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return slots_.size() < kWindowTasks; });
    if (!output_.ok()) return false;
    const uint64_t number = first_ + slots_.size();
    slots_.push_back({.position = position, .bytes = 0, .task_id = "", .result = std::nullopt});
    lock.unlock();
    Put(number, absl::InvalidArgumentError(why.message()));
    return true;
  }

  void Say(const std::string& what) {
    std::lock_guard lock(mutex_);
    progress_.Clear();
    console_.err << "fila: enqueue: " << what << std::endl;
  }

  // Waits for the last answer, at most for --timeout, and returns the exit code. `stopped`: whether a signal came. It
  // can also come during the wait.
  int Finish(Extent extent, const std::atomic<bool>& stopped) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return slots_.empty(); });
    WriteOut();
    if (!output_.ok()) {
      console_.err << "fila: enqueue: " << output_.message() << "; the first "
                   << NumberOf(first_ - 1, "task was", "tasks were") << " sent and confirmed"
                   << (failed_ > 0 ? ", except those named here" : "") << std::endl;
    }
    if (failed_ > 0) {
      console_.err << "fila: " << failed_ << " of " << NumberOf(first_ - 1, "task") << " failed" << std::endl;
    }
    if (!stopped) return exit_code_;
    progress_.Clear();
    const bool all = extent == Extent::kAll;
    console_.err << "fila: enqueue: " << (all ? "a signal came after the last task: " : "stopped by a signal: ")
                 << NumberOf(first_ - 1, "task was ", "tasks were ")
                 << (settings_.source == EnqueueSettings::Source::kLines ? "read and sent, " : "sent, ")
                 << NumberOf(first_ - 1 - failed_, "is", "are") << " confirmed"
                 << (all ? "" : "; the rest was not sent") << std::endl;
    return exit_code_ == kExitDone && !all ? kExitStopped : exit_code_;
  }

 private:
  struct Slot {
    uint64_t position;
    size_t bytes;
    std::string task_id;
    std::optional<absl::StatusOr<client::Enqueued>> result;
    std::chrono::steady_clock::time_point sent_at = std::chrono::steady_clock::now();
  };

  // A task's timeout runs while it waits behind others. So send only as much ahead as the link carries well within it.
  void AdaptWindow(const Slot& confirmed) {
    const size_t bytes = confirmed.bytes + kBytesBesidePayload;
    const bool quick = absl::FromChrono(std::chrono::steady_clock::now() - confirmed.sent_at) < common_.timeout / 6;
    const size_t adapted = quick ? window_bytes_ + bytes : window_bytes_ - std::min(window_bytes_, bytes / 2);
    window_bytes_ = std::clamp(adapted, kWindowBytesMin, kWindowBytes);
  }

  void Put(uint64_t number, absl::StatusOr<client::Enqueued> result) {
    std::lock_guard lock(mutex_);
    slots_[number - first_].result = std::move(result);
    if (number != first_) return;
    while (!slots_.empty() && slots_.front().result.has_value()) {
      Report(slots_.front());
      bytes_ -= slots_.front().bytes;
      slots_.pop_front();
      ++first_;
    }
    if (console_.out_is_terminal || slots_.empty() || receipts_.size() >= kReceiptBytes) WriteOut();
    progress_.Update(first_ - 1, failed_);
    changed_.notify_all();
  }

  void Report(const Slot& slot) {
    const absl::StatusOr<client::Enqueued>& result = *slot.result;
    if (result.ok()) {
      absl::StrAppend(&receipts_, DataForOut(console_, ReceiptLine(common_, *result)), "\n");
      AdaptWindow(slot);
      return;
    }
    ++failed_;
    const char* unit = settings_.source == EnqueueSettings::Source::kLines ? "line " : "task ";
    const std::string name =
        settings_.files.size() > 1 ? settings_.files[slot.position - 1] : absl::StrCat(unit, slot.position);
    progress_.Clear();
    // The exit code of an unknown outcome has priority over that of a failure.
    exit_code_ = std::max(
        exit_code_, Fail(console_, name, DescribeForTask(result.status(), slot.bytes), RepeatAdvice(slot.task_id)));
  }

  void WriteOut() {
    if (console_.out_is_terminal) progress_.Clear();
    if (output_.ok()) output_ = Write(console_.out, receipts_);
    if (!output_.ok()) exit_code_ = std::max(exit_code_, kExitFailed);
    receipts_.clear();
  }

  const Common& common_;
  const EnqueueSettings& settings_;
  Console& console_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Slot> slots_;
  uint64_t first_ = 1;  // number of the task in the first slot
  size_t bytes_ = 0;
  size_t window_bytes_ = kWindowBytesFirst;
  uint64_t failed_ = 0;
  std::string receipts_;  // not yet written
  absl::Status output_;   // the result of writing to stdout
  int exit_code_ = kExitDone;
  Progress progress_;
  const CallerTrace trace_;
  client::Client client_;  // last, because its callbacks use the other members
};

enum class Ending { kEnd, kUnreadable, kStopped, kDocument };

// Raw input can still have a byte-order mark and a carriage return here.
bool IsBlankLine(std::string_view line) { return std::ranges::all_of(WithoutMark(line), absl::ascii_isspace); }

struct InputLine {
  uint64_t number;
  absl::StatusOr<std::string> text;
};

// Returns false if no more can be sent.
bool SendLine(OrderedSender& sender, const EnqueueSettings& settings, InputLine line, bool& warned_of_blank) {
  if (!line.text.ok()) return sender.Skip(line.number, line.text.status());
  if (IsBlankLine(*line.text)) {
    if (settings.skip_blank) return true;
    if (!std::exchange(warned_of_blank, true)) {
      sender.Say(absl::StrCat("line ", line.number, " is blank, and becomes a task; --skip-blank skips such lines"));
    }
  }
  return sender.Send(line.number, *std::move(line.text));
}

bool NextLineComesWithin(std::chrono::seconds time, LineReader& reader, const Console& console) {
  const auto deadline = std::chrono::steady_clock::now() + time;
  return reader.AwaitLine([&] { return console.in_buffer == nullptr || console.in_buffer->Await(deadline); });
}

Ending RefuseDocument(OrderedSender& sender, bool sent_some) {
  sender.Say(absl::StrCat("stdin has a JSON document of several lines, and each line would become a task; ",
                          sent_some ? "the rest was not sent" : "nothing was added",
                          ". For one task, use --file FILE or --file -. For one per element of an array, pipe it "
                          "through jq -c '.[]', and for one per document, through jq -c ."));
  return sent_some ? Ending::kUnreadable : Ending::kDocument;
}

// Sends the lines of stdin. Does not send a line that was cut off by the signal.
Ending SendLines(OrderedSender& sender, const EnqueueSettings& settings, const std::atomic<bool>& stopped,
                 const Console& console) {
  using Finding = IndentedJson::Finding;
  LineReader reader(*console.in.rdbuf(), settings.kind.value_or(InputKind::kText));
  IndentedJson document;
  std::vector<InputLine> held;  // while they may begin a document
  bool warned_of_blank = false;
  bool sent_some = false;
  const auto send_held = [&] {
    sent_some = true;
    const bool goes_on = std::all_of(held.begin(), held.end(), [&](InputLine& line) {
      return SendLine(sender, settings, std::move(line), warned_of_blank);
    });
    held.clear();
    return goes_on;
  };
  while (std::optional<absl::StatusOr<std::string>> line = reader.Next()) {
    if (stopped) return Ending::kStopped;
    if (!line->ok() && !absl::IsInvalidArgument(line->status())) {
      if (!document.begun()) send_held();
      sender.Say(absl::StrCat("stdin ", line->status().message()));
      return Ending::kUnreadable;
    }
    const Finding finding = line->ok() ? document.Add(**line) : Finding::kLines;
    if (finding == Finding::kDocument) return RefuseDocument(sender, sent_some);
    if (settings.skip_blank && held.empty() && line->ok() && IsBlankLine(**line)) continue;
    held.push_back({reader.line(), *std::move(line)});
    const bool looks_ahead = finding == Finding::kUnsure && held.size() < kLookAheadLinesMax;
    if (looks_ahead &&
        NextLineComesWithin(document.begun() ? kLookAheadTime : std::chrono::seconds(0), reader, console))
      continue;
    if (!send_held()) return Ending::kStopped;
  }
  if (console.in_buffer != nullptr && console.in_buffer->cut_short()) return Ending::kStopped;
  return send_held() ? Ending::kEnd : Ending::kStopped;
}

// A file can contain anything, so it keeps its bytes unless --text is given.
absl::StatusOr<std::string> PayloadOf(const std::string& path, std::optional<InputKind> kind, Console& console) {
  absl::StatusOr<std::string> payload = ReadPayload(path, console);
  if (payload.ok() && kind == InputKind::kText) payload = DecodeText(*payload);
  return payload;
}

// Sends copies of `payload`, or the files. Returns how that ended.
Ending SendNumbered(OrderedSender& sender, const EnqueueSettings& settings, const std::string& payload,
                    const std::atomic<bool>& stopped, Console& console) {
  const bool files = settings.source == EnqueueSettings::Source::kFiles && settings.files.size() > 1;
  const uint64_t count = files ? settings.files.size() : settings.count;
  for (uint64_t sent = 0; sent < count; ++sent) {
    if (stopped) return Ending::kStopped;
    const absl::StatusOr<std::string> next = files ? PayloadOf(settings.files[sent], settings.kind, console) : payload;
    if (!next.ok() && !absl::IsOutOfRange(next.status())) {
      sender.Say(absl::StrCat(Escape(settings.files[sent]), " ", next.status().message()));
      return Ending::kUnreadable;
    }
    if (stopped) return Ending::kStopped;  // what came from stdin may be cut off
    if (!(next.ok() ? sender.Send(sent + 1, *next) : sender.Skip(sent + 1, next.status()))) return Ending::kStopped;
  }
  return Ending::kEnd;
}

// Sends many tasks. The first signal stops reading, and the program waits for the answers to tasks already sent. The
// second signal ends the program.
int SendMany(const Common& common, const EnqueueSettings& settings, const std::string& payload, Console& console) {
  const bool lines = settings.source == EnqueueSettings::Source::kLines;
  std::atomic<bool> stopped{false};
  StopSignals signals;
  signals.OnStop([&stopped, &console] {
    stopped = true;
    if (console.in_buffer != nullptr) console.in_buffer->End();
  });
  OrderedSender sender(common, settings, console, lines ? 0 : std::max(settings.count, settings.files.size()));
  const Ending read =
      lines ? SendLines(sender, settings, stopped, console) : SendNumbered(sender, settings, payload, stopped, console);
  const int code = sender.Finish(read == Ending::kEnd ? Extent::kAll : Extent::kUntilSignal, stopped);
  if (read == Ending::kDocument) return kExitWrongUse;
  if (read != Ending::kUnreadable) return code;
  console.err << "fila: " << (lines ? "can't read the rest of stdin; the lines" : "the files before it")
              << " with an ACK were added, the rest was not" << std::endl;
  return code == kExitDone ? kExitFailed : code;
}

// Decides where the tasks come from, and checks that the other options fit that.
std::string ChooseSource(EnqueueSettings& to, Option payload, const Console& console) {
  using Source = EnqueueSettings::Source;
  if (!to.files.empty()) {
    to.source = Source::kFiles;
  } else if (to.payload == "-" || (!payload.given() && console.in_has_data)) {
    to.source = Source::kLines;
  } else if (!payload.given()) {
    return "enqueue: a payload is needed, as in: fila enqueue hello";
  } else if (to.kind == InputKind::kText) {
    return "--text: is for stdin and --file, not for a payload on the command line";
  }
  if (to.skip_blank && to.source != Source::kLines) {
    return "--skip-blank: is for lines of stdin, as in: fila enqueue --skip-blank < list.txt";
  }
  if (!to.set.empty() && !to.task.replace_key.empty()) {
    return "--replace-key: can't be used with --set, because a replaced member would count as failed";
  }
  const bool many = to.source == Source::kLines || to.files.size() > 1;
  if (!to.task_id.empty() && (many || to.count != 1)) {
    return "--task-id: can't be used with lines of stdin, several files or --count, because it names one task";
  }
  if (to.until == EnqueueSettings::Until::kEnded && (many || to.count != 1)) {
    return "--wait: waits for one task; it can't be used with lines of stdin, several files or --count";
  }
  return many && to.count != 1 ? "--count: can't be used with lines of stdin or several files" : "";
}

// Sends one task in its own call, so that the Lamport time of its answer is exact. The first signal ends the call, and
// the outcome is printed as far as it is known.
int SendOne(const Common& common, const EnqueueSettings& settings, std::string payload, Console& console) {
  std::mutex mutex;
  std::condition_variable changed;
  bool stopped = false;
  std::optional<absl::StatusOr<client::Enqueued>> result;
  StopSignals signals;
  signals.OnStop([&] {
    std::lock_guard lock(mutex);
    stopped = true;
    changed.notify_all();
  });
  auto client = std::make_unique<client::Client>(OptionsOf(common));
  v1::EnqueueBatchRequest request;
  request.set_queue(settings.queue);
  *request.add_tasks() = MakeTask(settings, std::move(payload));
  const std::string advice = RepeatAdvice(request.tasks(0).task_id());
  const size_t payload_bytes = request.tasks(0).payload().size();
  const auto on_answer = [&](absl::StatusOr<std::vector<absl::StatusOr<client::Enqueued>>> all) {
    std::lock_guard lock(mutex);
    if (all.ok()) {
      result = std::move(all->front());
    } else {
      result = all.status();
    }
    changed.notify_all();
  };
  CallerTrace().Stamp(request.mutable_tasks(0));
  client->EnqueueBatchAsync(request, on_answer);
  {
    std::unique_lock lock(mutex);
    changed.wait(lock, [&] { return stopped || result.has_value(); });
  }
  client = nullptr;  // ends the call if it is unfinished; its status then says whether it was sent
  std::lock_guard lock(mutex);
  if (const std::string note = result->ok() ? DuplicateNote((*result)->receipt) : ""; !note.empty()) {
    console.err << "fila: " << note << std::endl;
  }
  if (result->ok() && settings.until == EnqueueSettings::Until::kEnded) return kExitDone;
  if (result->ok()) {
    const absl::Status written = Write(console.out, DataForOut(console, ReceiptLine(common, **result)) + "\n");
    if (written.ok()) return kExitDone;
    console.err << "fila: enqueue: " << written.message()
                << "; the task was added: task_id=" << Escape((*result)->receipt.task_id()) << std::endl;
    return kExitFailed;
  }
  const absl::Status status = DescribeForTask(result->status(), payload_bytes);
  if (!stopped) return Fail(console, "enqueue", status, advice);
  if (!absl::IsCancelled(status) || client::OutcomeUnknown(status)) {
    return Fail(console, "enqueue: stopped by a signal", status, advice);
  }
  console.err << "fila: enqueue: stopped by a signal: the task was not added" << std::endl;
  return kExitStopped;
}

// Other commands take a queue where this one takes its payload, so people type `fila enqueue mail < list.txt`.
bool MayMeanQueue(const EnqueueSettings& settings, const Console& console) {
  return settings.queue.empty() && IsQueueName(settings.payload) && console.in_has_data;
}

// An empty pipe may have a slow writer, or none. Then it counts only if a queue has that name.
bool MeantAsQueue(const Common& common, const std::string& word) {
  const UnreadInput input = OwnUnreadInput();
  if (input != UnreadInput::kEmptyPipe) return input == UnreadInput::kBytes;
  client::Client client(OptionsForNotes(common));
  return StatsForNotes(client, word).has_value();
}

int FailForUnreadInput(const EnqueueSettings& settings, const Console& console, int exit_code) {
  Note(console, "stdin was not read, because ", Quoted(settings.payload), " is the payload",
       exit_code == kExitWrongUse ? "; nothing was added" : ", which was added as a task",
       ". If you did mean that, add --queue default. To add the lines to that queue: fila enqueue --queue ",
       settings.payload);
  return exit_code;
}

int RunEnqueue(const Common& common, const EnqueueSettings& settings, Console& console) {
  IgnoreSigpipe();
  if (settings.source == EnqueueSettings::Source::kLines || settings.files.size() > 1) {
    return SendMany(common, settings, "", console);
  }
  const bool may_mean_queue = MayMeanQueue(settings, console);
  if (may_mean_queue && MeantAsQueue(common, settings.payload)) {
    return FailForUnreadInput(settings, console, kExitWrongUse);
  }
  auto read = settings.files.empty() ? settings.payload : PayloadOf(settings.files[0], settings.kind, console);
  if (absl::IsOutOfRange(read.status())) {
    return Fail(console, "enqueue", absl::InvalidArgumentError(read.status().message()));
  }
  if (!read.ok()) return FailToRead(console, settings.files[0], read.status());
  std::string payload = *std::move(read);
  if (settings.until == EnqueueSettings::Until::kEnded) {
    EnqueueSettings named = settings;
    if (named.task_id.empty()) named.task_id = MakeUuid();
    const int sent = SendOne(common, named, std::move(payload), console);
    return sent == kExitDone ? AwaitResult(common, named.queue, named.task_id, console) : sent;
  }
  if (settings.count != 1) return SendMany(common, settings, payload, console);
  const int exit_code = SendOne(common, settings, std::move(payload), console);
  const bool filled_since = exit_code == kExitDone && may_mean_queue && OwnUnreadInput() == UnreadInput::kBytes;
  return filled_since ? FailForUnreadInput(settings, console, kExitFailed) : exit_code;
}

}  // namespace

Option DeclareTaskFields(Command command, TaskFields& to) {
  command.Headers(to.headers, "add a header; can be repeated");
  command.Number("--priority", to.priority, "higher ones are delivered first [0]", 0, 9);
  command.Duration("--ttl", to.ttl, "don't deliver the task later than this [the queue decides]", absl::Seconds(1),
                   kScheduleMax);
  command.Duration("--time-limit", to.time_limit, "an attempt that takes longer fails [the queue decides]",
                   absl::Seconds(1), kScheduleMax);
  command.Text("--group", to.group, "groups share the workers, such as customer-17", NameProblem);
  const Option key =
      command.Text("--replace-key", to.replace_key,
                   "debounce: replace the queue's task with this key, unless it has begun", TaskIdProblem);
  command
      .Duration("--max-delay", to.max_delay,
                "with --replace-key: replacements put the work off at most this long; 0: no limit",
                absl::ZeroDuration(), kScheduleMax)
      .Needs(key);
  return command.Duration("--delay", to.delay, "deliver the task after this time", absl::ZeroDuration(), kScheduleMax);
}

void DeclareEnqueue(Command fila) {
  auto& to = fila.New<EnqueueSettings>();
  const Command command = fila.Add("enqueue", "add tasks to a queue", to, RunEnqueue);
  command.Queue("--queue", to.queue, "queue [default]");
  const Option payload = command.Text("--payload,payload", to.payload,
                                      "the payload; without it, or with -, each line of stdin becomes a task");
  command.Texts("--file", to.files, "add one task per file; - is all of stdin", FileProblem)
      .List()
      .Type("FILE")
      .Excludes(payload);
  const Option as_text =
      command.Flag("--text", to.kind, std::optional(InputKind::kText),
                   "read the files as UTF-8 text, like stdin: drop a byte-order mark, and the CR of each CRLF");
  command
      .Flag("--raw", to.kind, std::optional(InputKind::kRaw),
            "keep every byte of stdin's lines, which then need not be UTF-8")
      .Excludes(as_text);
  command.Flag("--skip-blank", to.skip_blank, "skip lines of stdin that are empty or have only spaces and tabs");
  const Option delay = DeclareTaskFields(command, to.task);
  command.Text("--task-id", to.task_id,
               "id of the task; adding it again has no effect, unless it was cancelled or is dead [a new id]",
               TaskIdProblem);
  command.Text("--set", to.set, "make the tasks members of this set; see fila set", SetProblem).Type("SET");
  const Option at = command.Value(
      "--at",
      "deliver the task at this local time: 18:30 (today or tomorrow), \"2026-12-24 18:30\" or 2026-12-24T18:30:00Z",
      [&to](const std::string& text) { return Store(text, MomentNear(text, absl::Now()), to.at); });
  at.Type("TIME").Excludes(delay);
  command.Number("--count", to.count, "add this many copies [1]", 1, kCountMax);
  command.Flag("--wait", to.until, EnqueueSettings::Until::kEnded,
               "wait until the task is done, and print its result; exit code 1 if it fails for good, or its result is "
               "incomplete");
  command.Check([&to, payload](const Console& console) { return ChooseSource(to, payload, console); });
}

}  // namespace fila::cli
