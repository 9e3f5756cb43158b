# Read by find_package(fila). Defines the targets fila::client and fila::shared.
include(CMakeFindDependencyMacro)
find_dependency(Threads)
find_dependency(absl)
find_dependency(gRPC CONFIG)  # it finds Protocol Buffers, in the way that fits their version
find_dependency(OpenSSL)
include(${CMAKE_CURRENT_LIST_DIR}/fila-targets.cmake)
