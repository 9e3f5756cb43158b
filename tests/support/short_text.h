// A message as one line of text, to compare or to trace. Newer versions of protobuf begin ShortDebugString with a mark
// that differs from run to run.
#ifndef FILA_TESTS_SUPPORT_SHORT_TEXT_H_
#define FILA_TESTS_SUPPORT_SHORT_TEXT_H_

#include <string>
#include <tuple>

#include "google/protobuf/message.h"
#include "google/protobuf/text_format.h"

namespace fila {

inline std::string ShortText(const google::protobuf::Message& message) {
  google::protobuf::TextFormat::Printer printer;
  printer.SetSingleLineMode(true);
  printer.SetExpandAny(true);
  std::string text;
  std::ignore = printer.PrintToString(message, &text);
  if (text.ends_with(' ')) text.pop_back();
  return text;
}

}  // namespace fila

#endif  // FILA_TESTS_SUPPORT_SHORT_TEXT_H_
