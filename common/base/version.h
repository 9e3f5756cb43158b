// The version of this build. filad and fila both report it.
#ifndef FILA_COMMON_BASE_VERSION_H_
#define FILA_COMMON_BASE_VERSION_H_

namespace fila {

// Such as "0.2.0": the project's version in CMakeLists.txt, unless the build sets FILA_VERSION.
const char* Version();

}  // namespace fila

#endif  // FILA_COMMON_BASE_VERSION_H_
