// The error for data in a format that this build doesn't read.
#ifndef FILA_SERVER_COMMON_OTHER_FORMAT_H_
#define FILA_SERVER_COMMON_OTHER_FORMAT_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

namespace fila {

// `subject` starts the sentence, such as "FILE has". filad migrates older data before it reads it, so only other
// programs report an older format.
inline absl::Status OtherFormat(const std::string& subject, uint64_t format, uint64_t own) {
  const char* advice = format > own ? "A newer version of Fila wrote it: use that version"
                                    : "An older version of Fila wrote it: use that version, or first start this "
                                      "version's filad on the directory or on a copy of it, which migrates it";
  return absl::FailedPreconditionError(
      absl::StrCat(subject, " format ", format, "; this build reads only format ", own, ". ", advice));
}

}  // namespace fila

#endif  // FILA_SERVER_COMMON_OTHER_FORMAT_H_
