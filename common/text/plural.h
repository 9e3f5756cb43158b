// Numbers with their nouns, in text for people.
#ifndef FILA_COMMON_TEXT_PLURAL_H_
#define FILA_COMMON_TEXT_PLURAL_H_

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"

namespace fila {

// "1 task", "2 tasks"
inline std::string NumberOf(uint64_t number, const char* noun) {
  return absl::StrCat(number, " ", noun, number == 1 ? "" : "s");
}

// For words that take more than an s: "1 task was", "2 tasks were".
inline std::string NumberOf(uint64_t number, const char* one, const char* several) {
  return absl::StrCat(number, " ", number == 1 ? one : several);
}

}  // namespace fila

#endif  // FILA_COMMON_TEXT_PLURAL_H_
