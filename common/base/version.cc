#include "common/base/version.h"

namespace fila {

const char* Version() { return FILA_VERSION; }

}  // namespace fila
