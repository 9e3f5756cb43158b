#include "client/cli/base/unread_input.h"

#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <sstream>
#include <string>

#include "absl/strings/str_cat.h"
#include "client/cli/base/secrets.h"

namespace fila::cli {
namespace {

constexpr int kWrappersMax = 4;

// Empty if it can't be read.
std::string ProcessFile(pid_t process, const char* name) {
  return (std::ostringstream() << std::ifstream(absl::StrCat("/proc/", process, "/", name)).rdbuf()).str();
}

// A wrapper's command line ends with ours, but still has the secrets that ours hides.
bool Wraps(const std::string& wrapper, const std::string& command) {
  const auto alike = [](char ours, char theirs) { return ours == theirs || ours == kHiddenByte; };
  return wrapper.size() >= command.size() && std::equal(command.rbegin(), command.rend(), wrapper.rbegin(), alike);
}

// The process that has started this command, past wrappers such as `timeout`.
pid_t CallingProcess() {
  const std::string command = ProcessFile(getpid(), "cmdline");
  pid_t caller = getppid();
  for (int i = 0; i < kWrappersMax && Wraps(ProcessFile(caller, "cmdline"), command); ++i) {
    const std::string status = ProcessFile(caller, "status"), label = "\nPPid:";
    const size_t at = status.find(label);
    if (at == std::string::npos) break;
    std::istringstream(status.substr(at + label.size())) >> caller;
  }
  return caller;
}

}  // namespace

UnreadInput OwnUnreadInput() {
  struct stat ours, theirs;
  if (fstat(STDIN_FILENO, &ours) != 0 || lseek(STDIN_FILENO, 0, SEEK_CUR) > 0) return UnreadInput::kNone;
  const bool known = stat(absl::StrCat("/proc/", CallingProcess(), "/fd/0").c_str(), &theirs) == 0;
  if (known && ours.st_dev == theirs.st_dev && ours.st_ino == theirs.st_ino) return UnreadInput::kNone;
  if (int bytes = 0; ioctl(STDIN_FILENO, FIONREAD, &bytes) == 0 && bytes > 0) return UnreadInput::kBytes;
  return S_ISFIFO(ours.st_mode) ? UnreadInput::kEmptyPipe : UnreadInput::kNone;
}

}  // namespace fila::cli
