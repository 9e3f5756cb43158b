// Calls into a library that `fila` loads on demand. Linking it would slow the start of every command.
#ifndef FILA_CLIENT_CLI_BASE_LOADED_LIBRARY_H_
#define FILA_CLIENT_CLI_BASE_LOADED_LIBRARY_H_

#include <dlfcn.h>

// The function `name` of that library or of one that it needs, as its header declares it; null if there is none.
#define FILA_LOADED_FROM(library, name)                                                                      \
  ([] {                                                                                                      \
    static const auto function = reinterpret_cast<decltype(&(name))>(fila::cli::FindLoaded(library, #name)); \
    return function;                                                                                         \
  }())

namespace fila::cli {

// Loads the library, such as "libpq.so.5", for good. After null, dlerror() says why. Thread-safe.
inline void* FindLoaded(const char* library, const char* name) {
  void* const handle = dlopen(library, RTLD_NOW);
  return handle == nullptr ? nullptr : dlsym(handle, name);
}

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_LOADED_LIBRARY_H_
