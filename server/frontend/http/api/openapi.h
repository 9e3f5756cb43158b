// Describes the HTTP API for people and code generators.
#ifndef FILA_SERVER_FRONTEND_HTTP_API_OPENAPI_H_
#define FILA_SERVER_FRONTEND_HTTP_API_OPENAPI_H_

#include <string>

namespace fila::rest {

// An OpenAPI 3.0 document, made of the routes and the commented protos. Thread-safe.
const std::string& OpenApi();

}  // namespace fila::rest

#endif  // FILA_SERVER_FRONTEND_HTTP_API_OPENAPI_H_
