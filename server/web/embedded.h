// The files of server/web/page. The build makes the table.
#ifndef FILA_SERVER_WEB_EMBEDDED_H_
#define FILA_SERVER_WEB_EMBEDDED_H_

#include <string_view>
#include <vector>

namespace fila::web {

struct EmbeddedFile {
  std::string_view name;  // the path in that folder, such as "index.html" or "base/dom.js"
  std::string_view content;
};

const std::vector<EmbeddedFile>& EmbeddedFiles();

}  // namespace fila::web

#endif  // FILA_SERVER_WEB_EMBEDDED_H_
