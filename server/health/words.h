// Numbers and times in sentences for people. Pure.
#ifndef FILA_SERVER_HEALTH_WORDS_H_
#define FILA_SERVER_HEALTH_WORDS_H_

#include <cstdint>
#include <string>

#include "absl/time/time.h"

namespace fila::health {

// "1 task", "1,200 tasks".
std::string Counted(uint64_t count, const char* noun);
// "45 seconds", "3 hours". Rounds down.
std::string Lasting(absl::Duration time);
// `group "acme"`. The name is a user's text, so escape the sentence before you show it.
std::string GroupNamed(const std::string& name);

}  // namespace fila::health

#endif  // FILA_SERVER_HEALTH_WORDS_H_
