// Writes a message as JSON, in one pass. Pure.
#ifndef FILA_SERVER_FRONTEND_HTTP_API_JSON_ANSWER_H_
#define FILA_SERVER_FRONTEND_HTTP_API_JSON_ANSWER_H_

#include <string>

#include "google/protobuf/message.h"

namespace fila::rest {

// How fields of bytes are written: as payload, payload_text or payload_json. Bytes that don't have the form come in the
// one before it, so that no task is kept from its worker.
enum class PayloadForm { kBase64, kText, kJson };

// The parameter of the query that asks for a form.
inline constexpr char kPayloadFormParameter[] = "payloads";

// By protobuf's JSON rules, with the names of the protos, and with fields that have their default value.
std::string ToJson(const google::protobuf::Message& message, PayloadForm form = PayloadForm::kBase64);

}  // namespace fila::rest

#endif  // FILA_SERVER_FRONTEND_HTTP_API_JSON_ANSWER_H_
