// Tests of what people type, and of what a terminal shows them.
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>

#include "client/cli/base/arguments.h"
#include "client/cli/base/output.h"
#include "client/cli/base/suggest.h"
#include "client/cli/base/table.h"
#include "tests/unit/client/cli/client_cli_fixture.h"

namespace fila::cli {
namespace {

class CliWordsTest : public CliTest {
 protected:
  // Like a shell: `input` comes through a pipe, and the output goes to a terminal.
  Ran OnTerminal(std::vector<std::string> arguments, const std::string& input = "") {
    arguments.insert(arguments.begin(), "fila");
    arguments.insert(arguments.end(), {"--server", node_.address()});
    std::vector<const char*> argv;
    for (const std::string& argument : arguments) argv.push_back(argument.c_str());
    std::istringstream in(input);
    std::ostringstream out, err;
    Console console{.in = in,
                    .out = out,
                    .err = err,
                    .in_has_data = !input.empty(),
                    .err_is_terminal = true,
                    .out_is_terminal = true};
    const int code = cli::Run(static_cast<int>(argv.size()), argv.data(), console);
    return {code, out.str(), err.str()};
  }

  std::string File(const std::string& name, const std::string& text) {
    const std::string path = TempDir() + "fila_cli_words_" + name;
    std::ofstream(path, std::ios::binary) << text;
    return path;
  }
};

TEST_F(CliWordsTest, APayloadNeedsNoFlag) {
  EXPECT_EQ(Fila({"enqueue", "hello"}).code, kExitDone);
  EXPECT_EQ(Fila({"enqueue", "--task-id", "mine", "hello there"}).code, kExitDone);
  EXPECT_EQ(Payloads(), (std::vector<std::string>{"hello", "hello there"}));
  EXPECT_EQ(Fila({"enqueue", "hello", "there"}).err,
            "fila: \"there\" is one argument too many; a queue needs --queue; text with spaces needs quotes (fila "
            "enqueue --help)\n");
}

TEST_F(CliWordsTest, EachLineFromAPipeBecomesATask) {
  const Ran ran = OnTerminal({"enqueue"}, "a\nb\n");
  EXPECT_EQ(ran.code, kExitDone) << ran.err;
  EXPECT_EQ(Payloads(), (std::vector<std::string>{"a", "b"}));
  EXPECT_EQ(OnTerminal({"enqueue"}).code, kExitWrongUse) << "there is no input";
}

TEST_F(CliWordsTest, EachFileBecomesATask) {
  const std::string a = File("a", "one\ntwo\n"), b = File("b", "three");
  EXPECT_EQ(Lines(Fila({"enqueue", "--file", a, b, a, "--header", "k=v"}).out).size(), 3u);
  EXPECT_EQ(Payloads(), (std::vector<std::string>{"one\ntwo\n", "three", "one\ntwo\n"}));
  EXPECT_EQ(Fila({"enqueue", "--file", a, b, "--task-id", "x"}).code, kExitWrongUse);
  EXPECT_EQ(Fila({"enqueue", "--file", a, b, "--count", "2"}).code, kExitWrongUse);
  EXPECT_EQ(Lines(Fila({"enqueue", "--file", b, "--count", "2"}).out).size(), 2u);
}

TEST_F(CliWordsTest, HeadersHaveANameAndAValue) {
  EXPECT_EQ(Fila({"enqueue", "x", "--header", "a=b=c", "--header", "d="}).code, kExitDone);
  EXPECT_EQ(SplitHeader("a=b=c"), (std::pair<std::string, std::string>("a", "b=c")));
  for (const char* wrong : {"a", "=b", "\xff=b"}) {
    EXPECT_EQ(Fila({"enqueue", "x", "--header", wrong}).code, kExitWrongUse) << wrong;
  }
}

TEST_F(CliWordsTest, QueuesAndTasksNeedNoFlag) {
  Fila({"enqueue", "x"});
  EXPECT_EQ(Json::parse(Fila({"queue", "stats", "hash", "--json"}).out)["queue"], "hash");
  EXPECT_EQ(Fila({"queue", "stats", "BAD"}).code, kExitWrongUse);
  EXPECT_EQ(Fila({"task", "get", "nothing"}).code, kExitNothing);
}

TEST(Moment, CanHaveADateAndAZone) {
  const absl::TimeZone here = absl::LocalTimeZone();
  const absl::Time now = absl::FromCivil(absl::CivilSecond(2026, 12, 24, 12, 0, 0), here);
  const auto at = [&](int day, int hour, int minute, int second = 0) {
    return absl::FromCivil(absl::CivilSecond(2026, 12, day, hour, minute, second), here);
  };
  EXPECT_EQ(MomentNear("18:30", now).value(), at(24, 18, 30));
  EXPECT_EQ(MomentNear("11:59:30", now).value(), at(25, 11, 59, 30)) << "tomorrow";
  EXPECT_EQ(MomentNear("2026-12-26 08:00", now).value(), at(26, 8, 0));
  EXPECT_EQ(MomentNear("2026-12-26T08:00:01", now).value(), at(26, 8, 0, 1));
  EXPECT_EQ(MomentNear("2026-12-26T08:00:00+02:00", now).value(),
            absl::FromCivil(absl::CivilSecond(2026, 12, 26, 6, 0, 0), absl::UTCTimeZone()));
  for (const char* wrong : {"", "soon", "25:00", "18", "2026-12-26", "2027-12-26 08:00"}) {
    EXPECT_FALSE(MomentNear(wrong, now).ok()) << wrong;
  }
  EXPECT_TRUE(MomentNear("2026-12-23 08:00", now).ok()) << "a repeated command can be late";
}

TEST_F(CliWordsTest, ATimeAndADelayExcludeEachOther) {
  EXPECT_EQ(Fila({"enqueue", "x", "--at", "18:30"}).code, kExitDone);
  EXPECT_EQ(Fila({"enqueue", "x", "--at", "18:30", "--delay", "1s"}).code, kExitWrongUse);
}

TEST(CommandLine, TyposGetASuggestion) {
  const auto error = [](const std::vector<std::string>& arguments) { return RunFila(arguments).err; };
  EXPECT_EQ(error({"enqueu", "x"}), "fila: there is no command \"enqueu\"; did you mean enqueue? (fila --help)\n");
  EXPECT_EQ(error({"queue", "lst"}), "fila: there is no command \"lst\"; did you mean list? (fila queue --help)\n");
  EXPECT_EQ(error({"redrive"}),
            "fila: there is no command \"redrive\"; did you mean fila dlq redrive? (fila --help)\n");
  EXPECT_EQ(error({"bench", "--mesages", "3"}),
            "fila: there is no option \"--mesages\"; did you mean --messages? (fila bench --help)\n");
  EXPECT_EQ(error({"--jsn", "status"}),
            "fila: there is no option \"--jsn\"; did you mean --json? (fila status --help)\n");
  EXPECT_EQ(error({"bench", "--zebra=3"}), "fila: there is no option \"--zebra\" (fila bench --help)\n");
}

TEST(Closest, FindsTheWordWithTheFewestEdits) {
  const std::vector<std::string> words = {"list", "status", "stats", "--count"};
  EXPECT_EQ(Closest("lsit", words), "list");
  EXPECT_EQ(Closest("stat", words), "stats");
  EXPECT_EQ(Closest("--cuont", words), "--count");
  EXPECT_EQ(Closest("", words), "");
  EXPECT_EQ(Closest("x", words), "");
  EXPECT_EQ(Closest("elephant", words), "");
  EXPECT_EQ(Closest(std::string(100'000, 'x'), words), "");
}

TEST(Escape, RemovesEverythingThatATerminalObeys) {
  EXPECT_EQ(Escape("gr\u00fc\u00df \xf0\x9f\x98\x80"), "gr\u00fc\u00df \xf0\x9f\x98\x80");
  EXPECT_EQ(Escape("a\033[2J\x7f\r"), "a\\x1b[2J\\x7f\\r");
  EXPECT_EQ(Escape("\u009b2J"), "\\xc2\\x9b2J") << "the same as ESC [ to some terminals";
  EXPECT_EQ(Escape(std::string("\x9b\xff\0", 3)), "\\x9b\\xff\\x00");
  EXPECT_EQ(Escape("a\n\tb"), "a\\n\\tb");
  EXPECT_EQ(Escape("a\n\tb\r\n", Text::kLines), "a\n\tb\\r\n");
}

constexpr char kEvil[] = "a\033[2Jb\u009bc";

TEST_F(CliWordsTest, PayloadsAreEscapedOnATerminalAndUnchangedElsewhere) {
  Put(kEvil);
  EXPECT_EQ(OnTerminal({"work"}).out, "a\\x1b[2Jb\\xc2\\x9bc\nack sent\n");
  Put(kEvil);
  EXPECT_EQ(Fila({"work"}).out, absl::StrCat(kEvil, "\nack sent\n"));
  Put(kEvil);
  const std::string json = OnTerminal({"work", "--json"}).out;
  EXPECT_NE(json.find(R"("payload":"a\u001b[2Jb\u009bc")"), std::string::npos) << json;
  EXPECT_EQ(Json::parse(json)["payload"], kEvil);
}

TEST_F(CliWordsTest, TextFromOthersIsEscapedEverywhere) {
  {
    std::lock_guard lock(cluster_.mutex);
    v1::Task task;
    task.set_task_id("dead");
    task.mutable_last_attempt()->set_worker_id(kEvil);
    task.mutable_last_attempt()->set_end(v1::ATTEMPT_END_NACKED);
    task.mutable_last_attempt()->set_reason(absl::StrCat("one\ntwo", kEvil));
    cluster_.dead.push_back(task);
    v1::Event event;
    event.set_node_id(1);
    event.set_name("route");
    event.set_detail(kEvil);
    cluster_.events.push_back(event);
    node_.task_errors["refused"] = {FilaError(3, kEvil)};
  }
  for (const std::vector<std::string>& command : {std::vector<std::string>{"dlq", "list"},
                                                  {"task", "get", "dead"},
                                                  {"cluster", "events"},
                                                  {"enqueue", "refused"}}) {
    const Ran ran = OnTerminal(command);
    EXPECT_NE((ran.out + ran.err).find("a\\x1b[2Jb\\xc2\\x9bc"), std::string::npos) << ran.out << ran.err;
    EXPECT_EQ((ran.out + ran.err).find('\033'), std::string::npos) << command[0];
  }
  EXPECT_EQ(Lines(OnTerminal({"dlq", "list"}).out).size(), 2u);
  const std::string piped = Fila({"dlq", "list"}).out;
  EXPECT_EQ(Lines(piped).size(), 2u) << "a row is always one line";
  EXPECT_EQ(piped.find('\033'), std::string::npos) << piped;
}

TEST_F(CliWordsTest, StatusFits80ColumnsAndRespectsNoColor) {
  {
    std::lock_guard lock(cluster_.mutex);
    cluster_.addresses[2] = "10.200.100.200:50052";
    cluster_.silent = 2;
  }
  setenv("TERM", "xterm", 1);
  unsetenv("NO_COLOR");
  const std::string coloured = OnTerminal({"status"}).out;
  EXPECT_NE(coloured.find("\033[31m"), std::string::npos) << coloured;
  setenv("NO_COLOR", "1", 1);
  const std::string plain = OnTerminal({"status"}).out;
  unsetenv("NO_COLOR");
  EXPECT_EQ(plain.find('\033'), std::string::npos) << plain;
  EXPECT_EQ(Fila({"status"}).out, plain);
  for (const std::string& line : Lines(plain)) EXPECT_LE(line.size(), 80u) << line;
  EXPECT_NE(plain.find("1234568 leased, 0.3 acked"), std::string::npos) << plain;
}

TEST(Table, ARowIsAlwaysOneLine) { EXPECT_EQ(Table({{"a", "b"}, {"\u00fc\n", "x"}}), "a    b\n\u00fc\\n  x\n"); }

}  // namespace
}  // namespace fila::cli
