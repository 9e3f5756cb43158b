#include "client/cli/exec/shell.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <thread>

#include "absl/strings/str_cat.h"
#include "client/cli/base/secrets.h"
#include "client/cli/exec/command_files.h"
#include "common/text/cut_text.h"

extern char** environ;

namespace fila::cli {
namespace {

constexpr size_t kTailBytes = 64 << 10;  // of the start and of the end of stderr; a trace can be that far from either
constexpr size_t kReadBytes = 4096;
constexpr size_t kReasonBytes = 200;  // the longest reason; a node keeps 256 bytes per attempt
constexpr size_t kReportBytes = 512;  // of a line of progress: two numbers, and more than a node keeps of a note
constexpr auto kCheckpointLookPeriod = std::chrono::milliseconds(100);
// The exit codes of a shell that could not find or run a command (POSIX, 2.8.2).
constexpr int kCanNotRun = 126;
constexpr int kNotFound = 127;

std::string Describe(const char* what, int error) { return absl::StrCat("could not ", what, ": ", strerror(error)); }

// Both ends of a pipe. The destructor closes them, and commands don't inherit them.
struct Pipe {
  int read_end = -1;
  int write_end = -1;

  Pipe() {
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) return;
    read_end = ends[0];
    write_end = ends[1];
  }
  ~Pipe() {
    Close(&read_end);
    Close(&write_end);
  }
  Pipe(const Pipe&) = delete;
  Pipe& operator=(const Pipe&) = delete;

  bool valid() const { return read_end >= 0; }
  static void Close(int* end) {
    if (*end >= 0) close(*end);
    *end = -1;
  }
};

// The pipes between `fila` and a command.
struct Pipes {
  Pipe input;    // its stdin
  Pipe output;   // its stdout
  Pipe errors;   // its stderr
  Pipe reports;  // FILA_PROGRESS
  // FILA_SNOOZE. A file, because it is only read after the end.
  int snooze = NewCommandFile("snooze");

  Pipes() { reports.write_end = AboveScriptDescriptors(reports.write_end); }
  ~Pipes() { Pipe::Close(&snooze); }
  bool valid() const { return input.valid() && output.valid() && errors.valid() && reports.valid() && snooze >= 0; }
};

// Writes everything, or returns false.
bool WriteAll(int to, std::string_view text) {
  while (!text.empty()) {
    const ssize_t written = write(to, text.data(), text.size());
    if (written < 0 && errno != EINTR) return false;
    if (written > 0) text.remove_prefix(static_cast<size_t>(written));
  }
  return true;
}

// Writes to a command's stdin, and reads its stdout, stderr and reports. Uses its own thread, because the command can
// wait for any of them.
class Relay {
 public:
  Relay(std::string_view input, Pipes& pipes, int end, ShellOutput where, size_t kept_max, const Shell::Show& show,
        const Shell::Show& report, CheckpointFile* checkpoint)
      : input_(input),
        to_(pipes.input.write_end),
        output_(pipes.output.read_end),
        errors_(pipes.errors.read_end),
        reports_(pipes.reports.read_end),
        end_(end),
        where_(where),
        kept_max_(kept_max),
        show_(show),
        report_(report),
        checkpoint_(checkpoint) {
    thread_ = std::thread([this] {
      Run();
      if (!line_.empty()) EndReport();
    });
  }

  // Call this when the command has ended, before the other functions.
  void Finish() { thread_.join(); }
  // The first part of the command's stdout.
  std::string& kept() { return kept_; }
  bool output_lost() const { return output_lost_; }
  // Its stderr, without the middle if it is very long.
  const std::string& errors() const { return errors_kept_; }

 private:
  void Run() {
    fcntl(to_, F_SETFL, O_NONBLOCK);
    while (true) {
      if (input_.empty()) Pipe::Close(&to_);
      pollfd ends[] = {{.fd = output_, .events = POLLIN, .revents = 0},
                       {.fd = errors_, .events = POLLIN, .revents = 0},
                       {.fd = to_, .events = POLLOUT, .revents = 0},
                       {.fd = end_, .events = POLLIN, .revents = 0},
                       {.fd = reports_, .events = POLLIN, .revents = 0}};
      if (poll(ends, std::size(ends), kCheckpointLookPeriod.count()) < 0) continue;  // EINTR
      if (ends[3].revents != 0) return ReadRest();
      LookAtCheckpoint();
      if (ends[0].revents != 0) TakeOutput();
      if (ends[1].revents != 0) TakeErrors();
      if (ends[2].revents != 0) Feed();
      if (ends[4].revents != 0) TakeReports();
    }
  }

  void LookAtCheckpoint() {
    const auto now = std::chrono::steady_clock::now();
    if (checkpoint_ == nullptr || now < next_look_) return;
    next_look_ = now + kCheckpointLookPeriod;
    checkpoint_->Look();
  }

  // Reads only what is in the pipe now: a process that the command left behind could write forever.
  void ReadRest() {
    ReadRest(output_, &Relay::TakeOutput);
    ReadRest(errors_, &Relay::TakeErrors);
    ReadRest(reports_, &Relay::TakeReports);
  }
  void ReadRest(const int& from, size_t (Relay::*take)()) {
    int left = 0;
    if (from < 0 || ioctl(from, FIONREAD, &left) != 0) return;
    while (left > 0 && from >= 0) left -= static_cast<int>((this->*take)());
  }

  void Feed() {
    const ssize_t written = write(to_, input_.data(), input_.size());
    if (written >= 0) return input_.remove_prefix(static_cast<size_t>(written));
    if (errno != EINTR && errno != EAGAIN) input_ = {};  // the command has closed its stdin
  }

  std::string_view Read(int* from) {
    const ssize_t size = read(*from, bytes_.data(), bytes_.size());
    if (size == 0 || (size < 0 && errno != EINTR)) Pipe::Close(from);
    return {bytes_.data(), static_cast<size_t>(std::max<ssize_t>(size, 0))};
  }

  size_t TakeErrors() {
    const std::string_view text = Read(&errors_);
    if (!text.empty()) show_(text);
    errors_kept_ += text;
    if (errors_kept_.size() > 3 * kTailBytes) errors_kept_ = CutMiddle(errors_kept_, 2 * kTailBytes);
    return text.size();
  }

  size_t TakeReports() {
    const std::string_view text = Read(&reports_);
    for (const char c : text) {
      if (c == '\n') {
        EndReport();
      } else if (line_.size() < kReportBytes) {
        line_ += c;
      }
    }
    return text.size();
  }

  void EndReport() {
    if (report_ != nullptr) report_(line_);
    line_.clear();
  }

  size_t TakeOutput() {
    const std::string_view text = Read(&output_);
    kept_ += text.substr(0, kept_max_ - kept_.size());
    if (where_ == ShellOutput::kWithErrors) {
      if (!text.empty()) show_(text);
    } else if (!WriteAll(where_ == ShellOutput::kStderr ? STDERR_FILENO : STDOUT_FILENO, text)) {
      Pipe::Close(&output_);  // the command learns it in the same way
      output_lost_ = true;
    }
    return text.size();
  }

  std::string_view input_;
  int& to_;
  int& output_;
  int& errors_;
  int& reports_;
  const int end_;
  const ShellOutput where_;
  const size_t kept_max_;
  const Shell::Show& show_;
  const Shell::Show& report_;
  CheckpointFile* const checkpoint_;
  std::chrono::steady_clock::time_point next_look_;
  std::array<char, kReadBytes> bytes_;
  std::string kept_;
  bool output_lost_ = false;
  std::string errors_kept_;
  std::string line_;  // an unfinished report
  std::thread thread_;
};

// This process's environment with the "NAME=VALUE" of `added`, for execve. The process may itself have been started for
// a task, so it can have variables with these names.
std::vector<char*> EnvironmentWith(std::vector<std::string>& added) {
  std::vector<char*> environment;
  for (std::string& one : added) environment.push_back(one.data());
  for (char** one = environ; *one != nullptr; ++one) {
    const std::string_view entry = *one;
    const std::string_view name = entry.substr(0, entry.find('=') + 1);
    const bool replaced = std::ranges::any_of(added, [name](const std::string& own) { return own.starts_with(name); });
    const bool of_task = name.starts_with(kHeaderPrefix) || name == "TRACEPARENT=" || name == "TRACESTATE=";
    const std::string_view variable = entry.substr(0, entry.find('='));
    const bool secret = variable == kDatabaseVariable || variable == kPostUrlVariable;
    if (!replaced && !of_task && !secret) environment.push_back(*one);
  }
  environment.push_back(nullptr);
  return environment;
}

}  // namespace

Shell::Shell(std::string command, ShellOutput output, Show show, size_t kept_max)
    : command_(std::move(command)),
      output_(output),
      show_(std::move(show)),
      kept_max_(kept_max),
      stopping_(NewCommandFile("stopping")) {}

Shell::~Shell() {
  if (stopping_ >= 0) close(stopping_);
}

void Shell::AnnounceStop() const { WriteAll(stopping_, "stopping\n"); }

CommandEnd Shell::Run(std::string_view input, const Variables& variables, const std::stop_token& stop,
                      const Show& report, CheckpointFile* checkpoint) {
  Pipes pipes;
  if (!pipes.valid()) return {Describe("be given its input", errno)};
  std::vector<std::string> added;
  std::vector<int> files;
  const auto pass = [&](const char* name, int file) {
    added.push_back(absl::StrCat(name, "=/dev/fd/", file));
    files.push_back(file);
  };
  pass("FILA_PROGRESS", pipes.reports.write_end);
  pass("FILA_SNOOZE", pipes.snooze);
  pass("FILA_STOPPING", stopping_);
  if (checkpoint != nullptr) pass("FILA_CHECKPOINT", checkpoint->descriptor());
  if (std::ranges::min(files) < 0) return {"could not be given its files"};
  for (const auto& [name, value] : variables) added.push_back(absl::StrCat(name, "=", value));
  const std::vector<char*> environment = EnvironmentWith(added);
  std::string names[] = {"sh", "-c", command_};
  char* const arguments[] = {names[0].data(), names[1].data(), names[2].data(), nullptr};
  CommandGuard guard(guards_, {.arguments = arguments,
                               .environment = environment.data(),
                               .input = pipes.input.read_end,
                               .output = pipes.output.write_end,
                               .errors = pipes.errors.write_end,
                               .others = std::move(files)});
  if (guard.error() != 0) return {Describe("be started", guard.error())};
  const std::stop_callback on_stop(stop, [&guard] { guard.Kill(); });
  const std::stop_callback on_end_all(end_all_.get_token(), [&guard] { guard.Kill(); });
  Pipe::Close(&pipes.input.read_end);
  Pipe::Close(&pipes.output.write_end);
  Pipe::Close(&pipes.errors.write_end);
  Pipe::Close(&pipes.reports.write_end);
  Relay relay(input, pipes, guard.end(), output_, kept_max_, show_, report, checkpoint);
  const std::optional<int> status = guard.Wait();
  relay.Finish();
  if (!status) return {"was killed together with its parent process"};
  const bool exited = WIFEXITED(*status);
  const int number = exited ? WEXITSTATUS(*status) : WTERMSIG(*status);
  if (exited && number == 0) {
    return {.problem = "",
            .output = std::move(relay.kept()),
            .output_lost = relay.output_lost(),
            .snooze = StartOfFile<kReportBytes>(pipes.snooze)};
  }
  const auto [errors, stack_trace] = WhatWentWrong(relay.errors(), kReasonBytes);
  return {.problem = absl::StrCat(exited ? "exited with " : "was killed by signal ", number, errors.empty() ? "" : ": ",
                                  errors),
          .started = !exited || (number != kCanNotRun && number != kNotFound),
          .rejects = exited && number == kExitReject,
          .output_lost = relay.output_lost(),
          .errors = stack_trace};
}

}  // namespace fila::cli
