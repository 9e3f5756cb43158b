// Writes text as a string of JSON. Pure.
#ifndef FILA_SERVER_FRONTEND_HTTP_API_JSON_STRING_H_
#define FILA_SERVER_FRONTEND_HTTP_API_JSON_STRING_H_

#include <string>
#include <string_view>

namespace fila::rest {

// With its quotes. `text` must be UTF-8. Escapes only what JSON requires, in the shortest way. Payloads are stored in
// this form, and a repeated enqueue must give the same bytes, so don't change it.
void AppendJsonString(std::string_view text, std::string* out);

}  // namespace fila::rest

#endif  // FILA_SERVER_FRONTEND_HTTP_API_JSON_STRING_H_
