// For test programs that have flags of their own next to GoogleTest's.
#ifndef FILA_TESTS_SUPPORT_COMMAND_LINE_H_
#define FILA_TESTS_SUPPORT_COMMAND_LINE_H_

#include <gtest/gtest.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <optional>
#include <string_view>

namespace fila::testing {

// Returns an exit code if the program must end, because the help or an error was printed.
inline std::optional<int> ParseCommandLine(int argc, char** argv, CLI::App* app) {
  constexpr int kExitWrongUse = 2;
  // GoogleTest would print its own help.
  const bool help = std::any_of(argv, argv + argc, [](std::string_view a) { return a == "--help" || a == "-h"; });
  if (!help) ::testing::InitGoogleTest(&argc, argv);
  try {
    app->parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app->exit(error) == 0 ? 0 : kExitWrongUse;
  }
  return std::nullopt;
}

}  // namespace fila::testing

#endif  // FILA_TESTS_SUPPORT_COMMAND_LINE_H_
