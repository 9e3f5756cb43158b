find_package(GTest REQUIRED)

# Keep the test programs few, because linking one is slow. fila_test(NAME x SOURCES … LINK …).
function(fila_test)
  cmake_parse_arguments(ARG "" "NAME" "SOURCES;LINK" ${ARGN})
  add_executable(${ARG_NAME} ${ARG_SOURCES})
  target_link_libraries(${ARG_NAME} PRIVATE fila_flags ${ARG_LINK} GTest::gmock GTest::gtest_main)
endfunction()

# Optimising tests would double their compile time; the code under test is optimised all the same. Not with the thread
# sanitizer: without inlining, the tests would share functions with gRPC's libraries, which are not instrumented, so it
# would report false races.
function(fila_compile_quickly TARGET)
  if(NOT CMAKE_CXX_FLAGS_DEBUG MATCHES "-fsanitize=thread")
    target_compile_options(${TARGET} PRIVATE -O0)
  endif()
endfunction()

# What the tests of several kinds use.
add_library(fila_test_support STATIC support/certificates.cc support/free_port.cc)
target_link_libraries(fila_test_support PRIVATE fila_flags OpenSSL::Crypto)

foreach(kind unit bounded simulation scenario integration chaos releases benchmark behaviour everyday fuzz observe features/cpp)
  add_subdirectory(${kind})
endforeach()
