// Payloads and results as text or JSON in answers, for callers who ask for that. Pure.
#ifndef FILA_SERVER_FRONTEND_HTTP_API_PAYLOAD_FORM_H_
#define FILA_SERVER_FRONTEND_HTTP_API_PAYLOAD_FORM_H_

#include <string>

#include "google/protobuf/descriptor.h"

namespace fila::rest {

// Bytes that don't have the form come in the one before it, so that no task is kept from its worker.
enum class PayloadForm { kBase64, kText, kJson };

// The parameter of the query that asks for a form.
inline constexpr char kPayloadFormParameter[] = "payloads";

// Replaces fields of bytes, such as payload, by payload_text or payload_json. `json` is a `type` as ToJson prints it.
std::string WithPayloadsAs(PayloadForm form, const google::protobuf::Descriptor& type, std::string json);

}  // namespace fila::rest

#endif  // FILA_SERVER_FRONTEND_HTTP_API_PAYLOAD_FORM_H_
