// Tests of how `fila work --json --parallel` prints tasks whose acks are under way together.
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <functional>
#include <iostream>
#include <semaphore>
#include <sstream>
#include <string>

#include "client/cli/base/json.h"
#include "client/cli/work/task_json.h"
#include "client/cli/work/task_printer.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

class ParallelPrinterTest : public ::testing::Test {
 protected:
  using Acked = TaskPrinter::Acked;

  static v1::LeasedTask Leased(const std::string& task_id) {
    v1::LeasedTask task;
    task.set_task_id(task_id);
    return task;
  }

  // Such as "a=true b=false ".
  static std::string AcksIn(const std::string& text) {
    std::istringstream lines(text);
    std::string acks;
    for (std::string line; std::getline(lines, line);) {
      const nlohmann::json task = nlohmann::json::parse(line);
      acks += task.at("task_id").get<std::string>() + "=" + task.at("acked").dump() + " ";
    }
    return acks;
  }

  static void Begin(TaskPrinter& printer, const std::string& task_ids) {
    for (const char id : task_ids) EXPECT_TRUE(printer.Begin(Leased({id})).ok());
  }

  std::ostringstream out_;
  std::ostringstream err_;
  Console console_{.in = std::cin, .out = out_, .err = err_};
  ParallelPrinter::Unprinted to_err_ = [this](std::string_view text) { err_ << text; };
};

TEST_F(ParallelPrinterTest, EachTaskHasTheResultOfItsOwnAck) {
  TaskPrinter printer(Format::kJson, 3, console_, to_err_);
  Begin(printer, "abc");
  printer.End(Leased("c"), Acked::kYes);
  printer.End(Leased("a"), Acked::kYes);
  printer.End(Leased("b"), Acked::kNo);
  printer.Flush();
  EXPECT_EQ(AcksIn(out_.str()), "a=true b=false c=true ");
}

TEST_F(ParallelPrinterTest, AcknowledgedTasksGoToStderrIfStdoutBreaks) {
  TaskPrinter printer(Format::kJson, 2, console_, to_err_);
  Begin(printer, "ab");
  out_.setstate(std::ios::badbit);
  printer.End(Leased("a"), Acked::kYes);
  printer.End(Leased("b"), Acked::kYes);
  printer.Flush();
  EXPECT_EQ(AcksIn(err_.str()), "b=true ");
  EXPECT_FALSE(printer.Begin(Leased("c")).ok());
}

// Each flush waits for a permit.
class PacedReader final : public std::stringbuf {
 public:
  std::counting_semaphore<> permits{1};
  std::counting_semaphore<> flushes{0};

 private:
  int sync() override {
    flushes.release();
    permits.acquire();
    return 0;
  }
};

TEST_F(ParallelPrinterTest, TasksBeginAndEndWhileAnEarlierLineWaitsForTheReader) {
  PacedReader reader;
  std::ostream out(&reader);
  Console console{.in = std::cin, .out = out, .err = err_};
  TaskPrinter printer(Format::kJson, 2, console, to_err_);
  Begin(printer, "ab");
  reader.flushes.acquire();
  printer.End(Leased("a"), Acked::kYes);
  reader.flushes.acquire();
  EXPECT_EQ(AcksIn(reader.str()), "a=true ");
  Begin(printer, "c");
  for (const char* id : {"b", "c"}) printer.End(Leased(id), Acked::kYes);
  reader.permits.release(3);
  printer.Flush();
  EXPECT_EQ(AcksIn(reader.str()), "a=true b=true c=true ");
}

// Runs `program` in a child process, where it must kill itself. Returns its stdout.
std::string StdoutOfKilled(const std::function<void()>& program) {
  std::array<int, 2> ends{};
  EXPECT_EQ(pipe(ends.data()), 0);
  std::cout.flush();
  const pid_t child = fork();
  if (child == 0) {
    dup2(ends[1], STDOUT_FILENO);
    program();
    _exit(1);
  }
  close(ends[1]);
  std::string printed;
  for (char c = 0; read(ends[0], &c, 1) == 1;) printed += c;
  close(ends[0]);
  if (child > 0) waitpid(child, nullptr, 0);
  return printed;
}

TEST_F(ParallelPrinterTest, TasksArePrintedOnceEvenIfTheProgramIsKilledBeforeTheirAcksAreAnswered) {
  const std::string printed = StdoutOfKilled([this] {
    Console console{.in = std::cin, .out = std::cout, .err = std::cerr};
    TaskPrinter printer(Format::kJson, 3, console, to_err_);
    Begin(printer, "ab");
    for (const char* id : {"a", "b"}) printer.End(Leased(id), Acked::kYes);
    printer.Flush();
    Begin(printer, "cde");
    raise(SIGKILL);
  });
  EXPECT_EQ(AcksIn(printed), "a=true b=true c=false d=false e=false ");
}

TEST(OutputGuard, PrintsNeitherClearedNorReleasedText) {
  const std::string printed = StdoutOfKilled([] {
    OutputGuard guard;
    guard.Hold("a longer text that is cleared");
    guard.Release(2);
    guard.Clear();
    guard.Hold("one two");
    guard.Release(4);
    raise(SIGKILL);
  });
  EXPECT_EQ(printed, "two");
}

TEST(OutputGuard, RefusesTextBeyondTheFileSizeLimit) {
  const std::string printed = StdoutOfKilled([] {
    const rlimit limit{.rlim_cur = 512, .rlim_max = 512};
    setrlimit(RLIMIT_FSIZE, &limit);
    OutputGuard guard;
    if (!guard.Hold(std::string(512, 'x'))) guard.Hold("fits");
    raise(SIGKILL);
  });
  EXPECT_EQ(printed, "fits");
}

TEST(BatchLimit, GrowsOnlyWhileTheReaderKeepsUp) {
  BatchLimit limit;
  limit.OnPrinted(1, absl::ZeroDuration());
  EXPECT_EQ(limit.bytes(), BatchLimit::kBytesMin);
  limit.OnPrinted(limit.bytes(), absl::ZeroDuration());
  EXPECT_EQ(limit.bytes(), 2 * BatchLimit::kBytesMin);
  limit.OnPrinted(BatchLimit::kBytesMax, absl::ZeroDuration());
  EXPECT_EQ(limit.bytes(), BatchLimit::kBytesMax);
  limit.OnPrinted(limit.bytes(), 2 * BatchLimit::kWriteTimeMax);
  EXPECT_EQ(limit.bytes(), BatchLimit::kBytesMin);
}

TEST(TaskJson, MatchesTheGeneralFormatterInEveryField) {
  using Field = google::protobuf::FieldDescriptor;
  v1::LeasedTask task;
  const auto& reflection = *v1::LeasedTask::GetReflection();
  for (int i = 0; i < v1::LeasedTask::descriptor()->field_count(); ++i) {
    const Field* field = v1::LeasedTask::descriptor()->field(i);
    if (field->name() == "headers") {
      for (const char* name : {"b", "a{", "", "\"\n"}) (*task.mutable_headers())[name] = name;
    } else if (field->cpp_type() == Field::CPPTYPE_MESSAGE) {
      auto* time = reflection.MutableMessage(&task, field);
      time->GetReflection()->SetInt32(time, time->GetDescriptor()->FindFieldByName("nanos"), i * 1000);
    } else if (field->cpp_type() == Field::CPPTYPE_STRING) {
      reflection.SetString(&task, field, std::string(field->name()));
    } else if (field->cpp_type() == Field::CPPTYPE_BOOL) {
      reflection.SetBool(&task, field, true);
    } else if (field->cpp_type() == Field::CPPTYPE_UINT32) {
      reflection.SetUInt32(&task, field, static_cast<uint32_t>(i));
    } else {
      reflection.SetUInt64(&task, field, UINT64_MAX);
    }
    EXPECT_EQ(TaskJson(task), Print(ToJson(task))) << field->name();
  }
}

TEST(TaskJson, MatchesTheGeneralFormatterForEveryByte) {
  v1::LeasedTask task;
  for (int byte = 0; byte < 256; ++byte) {
    for (const char* before : {"", "\xc2"}) {
      task.set_payload(std::string(before) + static_cast<char>(byte));
      ASSERT_EQ(TaskJson(task), Print(ToJson(task)));
    }
  }
}

}  // namespace
}  // namespace fila::cli
