// Tests of the commands that `fila work --exec` runs.
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <future>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "client/cli/base/output.h"
#include "client/cli/exec/command_guard.h"
#include "client/cli/exec/shell.h"
#include "common/text/names.h"

namespace fila::cli {
namespace {

TEST(LastLines, AreJoinedIntoOneCleanLine) {
  EXPECT_EQ(LastLines("", 100), "");
  EXPECT_EQ(LastLines("one\n", 100), "one");
  EXPECT_EQ(LastLines("one\ntwo\n\n  \nthree", 100), "one | two | three");
  EXPECT_EQ(LastLines("one\ntwo\nthree\n", 11), "two | three") << "as many of the last lines as fit";
  EXPECT_EQ(LastLines("a long last line\n", 6), "a long");
  EXPECT_EQ(LastLines("na\u00efve", 3), "na") << "characters stay whole";
  EXPECT_EQ(LastLines("\x1b[31mred\x1b[0m\tand\xff gone\r\n", 100), "red and? gone");
}

TEST(WhatWentWrong, IsTheMessageOfAStackWhereverItStands) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"/app/send.js:1\nthrow new Error(text);\n^\n\nError: box is full\n    at send (/app/send.js:1:7)\n    at run "
       "(node:x:2:3)\n\nNode.js v18.1.0\n",
       "Error: box is full"},
      {"/app/send.js:1\nthrow new Error(text);\n^\n\n[Error: box is full]\n\nNode.js v18.1.0\n",
       "[Error: box is full]"},
      {"Error: connect\n    at f (x:1:2) {\n  errno: -111,\n  code: 'X'\n}\n\nNode.js v20.0.0\n", "Error: connect"},
      {"Error: no file\nEmitted 'error' event on A instance at:\n    at f (x:1:2)\n\nNode.js v20.0.0\n",
       "Error: no file"},
      {"throw text\n^\nbox is full\n(Use `node --trace-uncaught` to show the exception)\n\nNode.js v20.0.0\n",
       "box is full"},
      {"TypeError: fetch failed\n    at f (x:1:2) {\n  [cause]: Error: refused\n      at g (x:3:4)\n}\n",
       "TypeError: fetch failed | [cause]: Error: refused"},
      {"  + Exception Group Traceback (most recent call last):\n  | ExceptionGroup: one\n  +-+--- 1 ---\n    | "
       "Traceback "
       "(most recent call last):\n    |   File \"a.py\"\n    | KeyError: 'to'\n    +------\n",
       "KeyError: 'to'"},
      {"+ cp a b\ncp: cannot stat 'a'\n+ rm errors.tmp\n", "cp: cannot stat 'a'"},
      {"ERROR box is full\n10 sent, 0 errors\nbye\n", "ERROR box is full | bye"},
      {"Error: two\nlines\n    at f (x:1:2)\n", "Error: two | lines"},
      {"starting\nTraceback (most recent call last):\n  File \"a.py\", line 1\nKeyError: 1\n\nDuring handling, another "
       "occurred:\n\n"
       "Traceback (most recent call last):\n  File \"a.py\", line 3\n    from x import y\nValueError: box is full\n",
       "ValueError: box is full"},
      {"panic: box is full\n\ngoroutine 1 [running]:\nmain.main()\n\t/app/main.go:4 +0x25\nexit status 2\n",
       "panic: box is full"},
      {"Exception in thread \"main\" a.Wrapped: oops\n\tat A.main(A.java:3)\nCaused by: java.io.IOException: box is "
       "full\n\tat A.f(A.java:9)\n\t... 1 more\n",
       "Caused by: java.io.IOException: box is full"},
      {"a.rb:2:in `send': box is full (RuntimeError)\n\tfrom a.rb:5:in `<main>'\n",
       "a.rb:2:in `send': box is full (RuntimeError)"},
      {"PHP Fatal error:  Uncaught Exception: box is full in a.php:2\nStack trace:\n#0 {main}\n  thrown in a.php on "
       "line 2\n",
       "PHP Fatal error:  Uncaught Exception: box is full in a.php:2"},
      {"thread 'main' panicked at src/main.rs:2:5:\nbox is full\nnote: run with `RUST_BACKTRACE=1` to see more\n",
       "thread 'main' panicked at src/main.rs:2:5: | box is full"},
      {"Error: handled\n    at f (x:1:2)\nsending\nthe box is full\n", "Error: handled | the box is full"},
      {"reading ana\n\x1b[31mcp: cannot create 'x'\x1b[0m\n", "cp: cannot create 'x'"},
      {"", ""},
  };
  for (const auto& [written, reason] : cases) EXPECT_EQ(WhatWentWrong(written, 200).reason, reason) << written;
}

class ShellTest : public ::testing::Test {
 protected:
  ShellTest() { IgnoreSigpipe(); }

  std::string Run(const std::string& command, std::string_view input = "") {
    Shell shell(command, ShellOutput::kStdout, [this](std::string_view text) { shown_ += text; });
    return shell.Run(input, {{"NAME", "value"}}).problem;
  }

  std::string shown_;
};

TEST_F(ShellTest, ACommandGetsItsInputAndVariables) {
  EXPECT_EQ(Run("read -r line && [ \"$line $NAME\" = 'payload value' ]", "payload\n"), "");
  setenv("NAME", "of another task", /*overwrite=*/1);
  EXPECT_EQ(Run("[ \"$NAME\" = value ]"), "") << "the worker may itself run for a task";
  unsetenv("NAME");
  EXPECT_EQ(Run("true", std::string(1 << 20, 'x')), "") << "it need not read";
  EXPECT_EQ(Run("exec 2>&-; [ $(wc -c) = 1048576 ]", std::string(1 << 20, 'x')), "");
}

TEST_F(ShellTest, AScriptCanUseItsOwnDescriptorsBesideItsFiles) {
  std::string saved, reported;
  Shell shell(
      "exec 3>/dev/null 4>&3 5>&3 6>&3 7>&3 8>&3 9>&3; "
      "for file in $FILA_CHECKPOINT $FILA_SNOOZE $FILA_PROGRESS; do printf 2 >$file; done; [ -s $FILA_STOPPING ]",
      ShellOutput::kStdout, [](std::string_view) {});
  shell.AnnounceStop();
  CheckpointFile checkpoint("1", [&saved](std::string value) {
    saved = std::move(value);
    return absl::OkStatus();
  });
  const CommandEnd end = shell.Run(
      "", {}, {}, [&reported](std::string_view line) { reported = line; }, &checkpoint);
  EXPECT_TRUE(checkpoint.Finish().ok());
  EXPECT_EQ(end.problem, "");
  EXPECT_EQ(saved + end.snooze + reported, "222");
}

TEST_F(ShellTest, AFailureContainsTheLastLinesOfStderr) {
  EXPECT_EQ(Run("echo first >&2; echo 'disk is full' >&2; exit 3"), "exited with 3: first | disk is full");
  EXPECT_EQ(shown_, "first\ndisk is full\n");
  EXPECT_EQ(Run("false"), "exited with 1");
  EXPECT_EQ(Run("kill -9 $$"), "was killed by signal 9");
  // More than fits in a pipe, while the input is waiting too.
  EXPECT_EQ(Run("yes text | head -c 300000 >&2; cat >/dev/null; exit 1", std::string(300'000, 'x')).substr(0, 21),
            "exited with 1: text |");
}

TEST_F(ShellTest, AFailureKeepsTheStartAndTheEndOfStderr) {
  Shell shell("{ echo 'error: first'; yes é | head -n 200000; echo last; } >&2; exit 1", ShellOutput::kStdout,
              [](auto) {});
  const CommandEnd end = shell.Run("", {});
  EXPECT_EQ(end.problem, "exited with 1: error: first | last");
  EXPECT_TRUE(end.errors.starts_with("error: first\né\n") && end.errors.ends_with("é\nlast") && IsUtf8(end.errors));
  EXPECT_NEAR(end.errors.size(), 4090, 6);
}

// Whether the process is running. A zombie is not.
bool Runs(pid_t pid) {
  std::ifstream in("/proc/" + std::to_string(pid) + "/stat");
  std::string number, name, state;
  return (in >> number >> name >> state) && state != "Z" && state != "X";
}

TEST_F(ShellTest, WhatASuccessfulCommandLeavesBehindGoesOn) {
  EXPECT_EQ(Run("sleep 600 & echo $! >&2"), "");
  EXPECT_TRUE(Runs(std::stoi(shown_)));
  kill(std::stoi(shown_), SIGKILL);
}

// Starts processes that try to get away. Then it writes one line to stderr, with their ids and its own.
constexpr char kEscapes[] = R"(
  export program='trap "" TERM HUP; echo $$; exec sleep 600 >&-'
  echo $$ $({
    sh -c "$program" &
    timeout 1h sh -c "$program" &
    setsid sh -c "$program" &
    (setsid nohup env -i sh -c "$program" &)
    (setsid sh -c 'timeout 1h setsid sh -c "$program"; :' &)
  } 2>/dev/null | head -n 5) >&2
)";
constexpr size_t kProcesses = 6;

size_t Running(const std::string& ids) {
  std::istringstream in(ids);
  size_t running = 0;
  for (pid_t pid = 0; in >> pid;) running += Runs(pid) ? 1 : 0;
  return running;
}

TEST_F(ShellTest, AFailedCommandLeavesNothingBehind) {
  for (const char* end : {"exit 1", "kill -9 $$", "kill 0"}) {
    shown_.clear();
    EXPECT_NE(Run(kEscapes + std::string(end)), "");
    EXPECT_EQ(std::ranges::count(shown_, ' '), 5) << shown_;
    EXPECT_EQ(Running(shown_), 0U) << end;
  }
}

// A command that hangs on its own thread.
struct Hanging {
  explicit Hanging(Shell& shell)
      : thread([this, &shell](const std::stop_token& stop) {
          shell.Run("", {}, stop, [this](std::string_view line) { started.set_value(std::string(line)); });
        }),
        ids(started.get_future().get()) {}

  std::promise<std::string> started;
  std::jthread thread;
  const std::string ids;
};

TEST_F(ShellTest, AStopEndsAllProcessesOfItsCommandAndNoOthers) {
  Shell shell("exec 2>$FILA_PROGRESS" + std::string(kEscapes) + "sleep 600", ShellOutput::kStdout, [](auto) {});
  Hanging one(shell);
  Hanging other(shell);
  EXPECT_EQ(Running(one.ids), kProcesses);
  one.thread.request_stop();
  one.thread.join();
  EXPECT_EQ(Running(one.ids), 0U);
  EXPECT_EQ(Running(other.ids), kProcesses);
  shell.EndAll();
  other.thread.join();
  EXPECT_EQ(Running(other.ids), 0U);
}

TEST_F(ShellTest, ACommandAndItsChildrenDieWithTheProgram) {
  int ends[2];
  ASSERT_EQ(pipe(ends), 0);
  const pid_t program = fork();
  if (program == 0) {
    setpgid(0, 0);
    Run("exec 2>/dev/fd/" + std::to_string(ends[1]) + kEscapes + "sleep 600");
    _exit(1);
  }
  close(ends[1]);
  std::string pids;
  for (char c = 0; pids.empty() || pids.back() != '\n'; pids += c) ASSERT_EQ(read(ends[0], &c, 1), 1);
  close(ends[0]);
  EXPECT_EQ(Running(pids), kProcesses);
  kill(-program, SIGKILL);
  waitpid(program, nullptr, 0);
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(10);
  while (Running(pids) > 0 && std::chrono::steady_clock::now() < until) std::this_thread::yield();
  EXPECT_EQ(Running(pids), 0U);
}

TEST_F(ShellTest, ACommandThatKillsItsParentFails) {
  EXPECT_EQ(Run("read -r _; kill -9 $PPID; sleep 600", "once the guard has reported the start\n"),
            "was killed together with its parent process");
}

// Runs many scripts with one Shell, as `fila work` does with its tasks.
class OneShell : public ShellTest {
 protected:
  // Returns what the script writes to stderr.
  std::string Says(const std::string& script) {
    shown_.clear();
    problem_ = shell_.Run(script, {}).problem;
    return shown_;
  }

  Shell shell_{"eval \"$(cat)\"", ShellOutput::kStdout, [this](std::string_view text) { shown_ += text; }};
  std::string problem_;
};

TEST_F(OneShell, ForksOneGuardForManyCommandsWhichInheritNothingFromEachOther) {
  const std::string script = "echo $PPID >&2; ls /proc/$$/fd | wc -l >&2";
  const std::string first = Says(script);
  EXPECT_EQ(Says(script + "; sleep 600 & exit 1"), first);
  EXPECT_EQ(Says(script), first);
  EXPECT_EQ(problem_, "");
}

TEST_F(OneShell, AFailureSparesWhatAnEarlierSuccessLeftBehind) {
  const pid_t left = std::stoi(Says("setsid sleep 600 & echo $! >&2"));
  Says("exit 1");
  EXPECT_EQ(problem_, "exited with 1");
  EXPECT_TRUE(Runs(left));
  kill(left, SIGKILL);
}

TEST_F(OneShell, EndsAlthoughAnIdleGuardIsStopped) { EXPECT_EQ(kill(std::stoi(Says("echo $PPID >&2")), SIGSTOP), 0); }

TEST(GuardPool, KeepsNoOldGuard) {
  GuardPool pool;
  EXPECT_FALSE(pool.Keep({.forked = std::chrono::steady_clock::now() - std::chrono::seconds(11)}));
}

TEST_F(OneShell, ReplacesAGuardThatWasKilledBetweenCommands) {
  const pid_t guard = std::stoi(Says("echo $PPID >&2"));
  kill(guard, SIGKILL);
  siginfo_t ended{};
  ASSERT_EQ(waitid(P_PID, static_cast<id_t>(guard), &ended, WEXITED | WNOWAIT), 0);
  EXPECT_EQ(Says("echo again >&2"), "again\n");
}

TEST_F(ShellTest, OrphansAreReapedWhileTheCommandRuns) {
  EXPECT_EQ(Run("orphan=$(true & echo $!); timeout 10 sh -c \"while [ -e /proc/$orphan ]; do :; done\""), "");
}

TEST_F(ShellTest, ManyFailuresLeaveNoFilesOrChildren) {
  const auto files = [] { return std::distance(std::filesystem::directory_iterator("/proc/self/fd"), {}); };
  const auto before = files();
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(Run("echo $PPID $$ >&2; sleep 600 & echo $! >&2; exit 1").substr(0, 13), "exited with 1");
    EXPECT_EQ(Run(std::string(1 << 18, ' ')), "could not be started: Argument list too long");
  }
  EXPECT_EQ(files(), before);
  std::istringstream ids(shown_);
  for (pid_t pid = 0; ids >> pid;) EXPECT_NE(kill(pid, 0), 0) << "not even a zombie";
}

TEST_F(ShellTest, TheLastReportArrivesAlthoughTheCommandEndsAtOnce) {
  Shell shell("seq 5000 >$FILA_PROGRESS; printf unfinished >$FILA_PROGRESS; exit 1", ShellOutput::kStdout, [](auto) {});
  std::vector<std::string> lines;
  shell.Run("", {}, {}, [&](std::string_view line) { lines.emplace_back(line); });
  ASSERT_EQ(lines.size(), 5001U);
  EXPECT_EQ(lines.back(), "unfinished");
}

}  // namespace
}  // namespace fila::cli
