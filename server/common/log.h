// glog's macros, for the programs. Include this instead of glog's own header.
#ifndef FILA_SERVER_COMMON_LOG_H_
#define FILA_SERVER_COMMON_LOG_H_

// Newer versions of Protocol Buffers include Abseil's log, which has macros of the same names. The later definition
// wins without a warning, and our lines would vanish. So Abseil's must come first.
#if __has_include("absl/log/log.h")
#include "absl/log/log.h"
#endif

#include <glog/logging.h>

#endif  // FILA_SERVER_COMMON_LOG_H_
