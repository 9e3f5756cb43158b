cmake_minimum_required(VERSION 3.25)
project(fila VERSION 0.7.0 DESCRIPTION "A replicated task queue" LANGUAGES C CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are none, and looking for them would read every file twice
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
# As part of another project (add_subdirectory), only the client library is built.
option(FILA_PROGRAMS "Build filad and fila, not just the client library" ${PROJECT_IS_TOP_LEVEL})
option(FILA_TESTS "Build the tests; needs FILA_PROGRAMS" ${PROJECT_IS_TOP_LEVEL})
option(FILA_STATIC_COMMAND "On Debian 12, link gRPC and RocksDB into fila, so that it starts sooner" ON)
option(FILA_WERROR "Treat warnings as errors, as development and CI do" OFF)
set(FILA_VERSION "" CACHE STRING "What filad and fila report as their version; empty: that of the project")

find_program(CCACHE ccache)
if(CCACHE AND PROJECT_IS_TOP_LEVEL)
  # With relative paths and one locale, all clones and containers share what one of them has compiled.
  set(CMAKE_CXX_COMPILER_LAUNCHER env -u LC_ALL -u LC_CTYPE -u LC_MESSAGES LANG=C.UTF-8
    CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1 ${CCACHE})
  file(RELATIVE_PATH TOP_FROM_BUILD ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR})
  add_compile_options(-ffile-prefix-map=${TOP_FROM_BUILD}=)
endif()

find_package(Threads REQUIRED)
find_package(absl REQUIRED)
find_package(gRPC CONFIG REQUIRED)
# gRPC finds the Protocol Buffers that it was built with, in the way that fits their version.
if(NOT TARGET protobuf::libprotobuf)
  message(FATAL_ERROR "gRPC did not find Protocol Buffers; install them with their headers")
endif()
find_package(OpenSSL REQUIRED)
find_path(UTFCPP_INCLUDE_DIR utf8.h PATH_SUFFIXES utf8cpp REQUIRED)  # only headers; Debian's package is libutfcpp-dev
if(FILA_PROGRAMS)
  if(POLICY CMP0167)
    cmake_policy(SET CMP0167 NEW)  # CMake 3.30 and later leave finding Boost to its own files
  endif()
  find_package(Boost 1.81 REQUIRED)  # only headers
  find_package(glog CONFIG REQUIRED)
  find_package(RocksDB CONFIG REQUIRED)
  find_package(CLI11 CONFIG REQUIRED)
  find_package(nlohmann_json CONFIG REQUIRED)
  find_package(tomlplusplus CONFIG REQUIRED)
  find_package(prometheus-cpp CONFIG REQUIRED)
  find_path(ISAL_INCLUDE_DIR isa-l/crc.h REQUIRED)
  find_library(ISAL_LIBRARY isal REQUIRED)
  find_library(JEMALLOC_LIBRARY jemalloc REQUIRED)
  find_library(SYSTEMD_LIBRARY systemd REQUIRED)
  set(ISAL_LIBRARY $<BUILD_INTERFACE:${ISAL_LIBRARY}>)  # the installed library does without it
endif()

# Messages name source files from the top of the tree, so the programs are the same wherever they were built.
add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}/=)
if(CMAKE_BUILD_TYPE STREQUAL "Release" AND PROJECT_IS_TOP_LEVEL)
  include(packaging/hardening.cmake)
endif()

# Flags of our own code; generated code is compiled without them. Left out: missing-field-initializers, because a
# designated initialiser leaves fields out on purpose; maybe-uninitialized, because g++ 12 sees it in every
# std::optional<std::variant> at -O2 (gcc.gnu.org bug 80635), and in std::regex under the sanitizers.
add_library(fila_flags INTERFACE)
if(PROJECT_IS_TOP_LEVEL)
  set(WARNINGS -Wall -Wextra -Wpedantic -Wshadow -Wnon-virtual-dtor -Wno-missing-field-initializers
    $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized> $<$<BOOL:${FILA_WERROR}>:-Werror>)
  target_compile_options(fila_flags INTERFACE "$<BUILD_INTERFACE:${WARNINGS}>")
endif()
target_compile_features(fila_flags INTERFACE cxx_std_20)
target_link_libraries(fila_flags INTERFACE Threads::Threads)

# Before those that a parent project has set, which may have a client/ or common/ too.
include_directories(BEFORE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/client/cpp/include)

# One layer, one target: fila_layer(NAME fila_x SOURCES … LINK …).
function(fila_layer)
  cmake_parse_arguments(ARG "" "NAME" "SOURCES;LINK" ${ARGN})
  add_library(${ARG_NAME} STATIC ${ARG_SOURCES})
  target_link_libraries(${ARG_NAME} PUBLIC fila_flags ${ARG_LINK})
endfunction()

# What the thread sanitizer can't see in gRPC's libraries; in every program that uses them.
if(CMAKE_CXX_FLAGS_DEBUG MATCHES "-fsanitize=thread")
  add_library(fila_tsan_hooks STATIC tests/support/tsan_hooks.cc)
  target_link_libraries(fila_tsan_hooks PRIVATE fila_flags gRPC::grpc++)
  target_link_options(fila_tsan_hooks INTERFACE LINKER:--undefined=grpc_call_start_batch)
  # The sanitizer does not know Asio's fences; the mutex of an io_context orders its handlers without them.
  target_compile_definitions(fila_flags INTERFACE BOOST_ASIO_DISABLE_FENCED_BLOCK)
  # The preset hides the sanitizer from all headers. But libstdc++ must know of it, or shared_ptr reads its two counts as one
  # word, which looks like a race with a weak_ptr.
  add_compile_definitions(_GLIBCXX_TSAN=1)
endif()

# The allocator of both programs (ADR 18). Sanitizers bring their own.
add_library(fila_allocator INTERFACE)
if(NOT CMAKE_CXX_FLAGS_DEBUG MATCHES "-fsanitize")
  target_link_libraries(fila_allocator INTERFACE ${JEMALLOC_LIBRARY})
endif()

add_subdirectory(protos)
add_subdirectory(common)
add_subdirectory(server/common)
add_subdirectory(client/cpp)
if(FILA_PROGRAMS)
  add_subdirectory(server)
  add_subdirectory(client/cli)
endif()
# The library must fit into users' shared libraries. The second flag keeps its functions as fast as in a program.
foreach(part client common services messages)
  set_target_properties(fila_${part} PROPERTIES POSITION_INDEPENDENT_CODE ON)
  target_compile_options(fila_${part} PRIVATE -fno-semantic-interposition)
endforeach()
if(NOT TARGET fila_tsan_hooks)
  include(client/cpp/shared.cmake)
endif()
if(PROJECT_IS_TOP_LEVEL AND NOT TARGET fila_tsan_hooks)
  include(client/cpp/install.cmake)
endif()
if(FILA_TESTS AND FILA_PROGRAMS)
  enable_testing()
  add_subdirectory(tests)
  file(CONFIGURE OUTPUT suites.cmake CONTENT [[
set(built "@PROJECT_BINARY_DIR@")
include("@PROJECT_SOURCE_DIR@/tests/suites.cmake")
]])
  set_property(DIRECTORY PROPERTY TEST_INCLUDE_FILES ${PROJECT_BINARY_DIR}/suites.cmake)
endif()
