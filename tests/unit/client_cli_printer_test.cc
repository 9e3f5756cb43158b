// Tests of how `fila work --json --parallel` prints tasks whose acks are under way together.
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <iostream>
#include <sstream>
#include <string>

#include "client/cli/task_printer.h"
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
};

TEST_F(ParallelPrinterTest, EachTaskHasTheResultOfItsOwnAck) {
  TaskPrinter printer(Format::kJson, 3, console_);
  Begin(printer, "abc");
  printer.End(Leased("c"), Acked::kYes);
  printer.End(Leased("a"), Acked::kYes);
  printer.End(Leased("b"), Acked::kNo);
  EXPECT_EQ(AcksIn(out_.str()), "a=true b=false c=true ");
}

TEST_F(ParallelPrinterTest, AcknowledgedTasksGoToStderrIfStdoutBreaks) {
  TaskPrinter printer(Format::kJson, 2, console_);
  Begin(printer, "ab");
  out_.setstate(std::ios::badbit);
  printer.End(Leased("a"), Acked::kYes);
  printer.End(Leased("b"), Acked::kYes);
  EXPECT_EQ(AcksIn(err_.str()), "b=true ");
  EXPECT_FALSE(printer.Begin(Leased("c")).ok());
}

TEST_F(ParallelPrinterTest, TasksArePrintedOnceEvenIfTheProgramIsKilledBeforeTheirAcksAreAnswered) {
  std::array<int, 2> ends{};
  ASSERT_EQ(pipe(ends.data()), 0);
  std::cout.flush();
  const pid_t worker = fork();
  ASSERT_GE(worker, 0);
  if (worker == 0) {
    dup2(ends[1], STDOUT_FILENO);
    Console console{.in = std::cin, .out = std::cout, .err = std::cerr};
    TaskPrinter printer(Format::kJson, 3, console);
    Begin(printer, "ab");
    for (const char* id : {"a", "b"}) printer.End(Leased(id), Acked::kYes);
    Begin(printer, "cde");
    raise(SIGKILL);
  }
  close(ends[1]);
  std::string printed;
  for (char c = 0; read(ends[0], &c, 1) == 1;) printed += c;
  close(ends[0]);
  waitpid(worker, nullptr, 0);
  EXPECT_EQ(AcksIn(printed), "a=true b=true c=false d=false e=false ");
}

}  // namespace
}  // namespace fila::cli
