// What this library's workers say about themselves.
#ifndef FILA_CLIENT_CPP_WORK_WORKER_INFO_H_
#define FILA_CLIENT_CPP_WORK_WORKER_INFO_H_

#include <unistd.h>

#include <array>
#include <string>

#include "common/base/version.h"
#include "common/text/names.h"
#include "fila/v1/queue.pb.h"

namespace fila::client {

inline const v1::WorkerInfo& OwnWorkerInfo() {
  static const auto* const info = [] {
    auto* made = new v1::WorkerInfo();
    std::array<char, 65> host{};
    if (gethostname(host.data(), host.size() - 1) == 0 && IsUtf8(host.data())) made->set_host(host.data());
    made->set_library(std::string("fila-cpp/") + Version());
    return made;
  }();
  return *info;
}

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_WORK_WORKER_INFO_H_
