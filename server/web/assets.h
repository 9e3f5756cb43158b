// The files of the web page, which are part of the program.
#ifndef FILA_SERVER_WEB_ASSETS_H_
#define FILA_SERVER_WEB_ASSETS_H_

#include <functional>
#include <string>
#include <vector>

#include "server/frontend/http/server/message.h"

namespace fila::web {

// The pages, with "/" for index.html. Browsers let them load and contact only this node and the `origins` of others,
// such as "http://127.0.0.1:8081". The function runs on the HTTP server's threads.
http::Handlers Assets(std::function<std::vector<std::string>()> origins);

}  // namespace fila::web

#endif  // FILA_SERVER_WEB_ASSETS_H_
