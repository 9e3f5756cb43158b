#include "client/cli/base/private_output.h"

#include <unistd.h>

#include <iostream>

#include "client/cli/base/command.h"
#include "common/base/private_stream.h"

namespace fila::cli {
namespace {

// A test can replace them.
bool HasOwnStreams(const Console& console) { return &console.out == &std::cout; }

}  // namespace

void MakeOutputPrivate(const Console& console) {
  if (HasOwnStreams(console)) MakeStreamPrivate(STDOUT_FILENO);
}

void MakeErrorsPrivate(const Console& console) {
  if (HasOwnStreams(console)) MakeStreamPrivate(STDERR_FILENO);
}

}  // namespace fila::cli
