#include "client/cli/base/private_output.h"

#include <sys/stat.h>
#include <unistd.h>

#include <iostream>

#include "client/cli/base/command.h"

namespace fila::cli {
namespace {

void MakeStreamPrivate(const Console& console, int stream) {
  if (&console.out != &std::cout) return;  // a test has replaced the streams
  struct stat file = {};
  if (fstat(stream, &file) != 0 || !S_ISREG(file.st_mode)) return;
  const bool shared_on_purpose = (file.st_mode & S_IRWXO) == 0 && file.st_gid != getegid();
  if (!shared_on_purpose) fchmod(stream, file.st_mode & S_IRWXU);
}

}  // namespace

void MakeOutputPrivate(const Console& console) { MakeStreamPrivate(console, STDOUT_FILENO); }
void MakeErrorsPrivate(const Console& console) { MakeStreamPrivate(console, STDERR_FILENO); }

}  // namespace fila::cli
