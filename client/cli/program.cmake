# Links the program `fila`. With Debian 12's libraries, a release contains the large ones of C++, because loading them
# would take half the time of a command (ADR 2).
add_library(fila_main OBJECT main.cc)
target_link_libraries(fila_main PRIVATE fila_cli)
add_executable(fila $<TARGET_OBJECTS:fila_main>)

# Adds `LAYER` and our libraries that it needs to the list `OUT`.
function(fila_collect_layers LAYER OUT)
  get_target_property(kind ${LAYER} TYPE)
  if(LAYER IN_LIST ${OUT} OR NOT kind STREQUAL "STATIC_LIBRARY")
    return()
  endif()
  list(APPEND ${OUT} ${LAYER})
  get_target_property(needed ${LAYER} LINK_LIBRARIES)
  foreach(library IN LISTS needed)
    if(library MATCHES "^fila_")
      fila_collect_layers(${library} ${OUT})
    endif()
  endforeach()
  return(PROPAGATE ${OUT})
endfunction()

# Sets `OUT` to the files of these libraries. One that is missing ends in -NOTFOUND.
function(fila_find_libraries OUT)
  foreach(name IN LISTS ARGN)
    string(MAKE_C_IDENTIFIER "FILE_OF_${name}" file)
    find_library(${file} ${name})
    list(APPEND ${OUT} ${${file}})
  endforeach()
  return(PROPAGATE ${OUT})
endfunction()

# Other versions need other libraries than those below.
set(CONTAINS_LIBRARIES OFF)
if(FILA_STATIC_COMMAND AND CMAKE_BUILD_TYPE STREQUAL "Release" AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64" AND
   "${gRPC_VERSION} ${absl_VERSION} ${RocksDB_VERSION}" MATCHES "^1\\.51\\.[0-9]+ 20220623 7\\.8\\.")
  fila_find_libraries(ARCHIVES libgrpc++.a libgrpc.a libgpr.a libupb.a libaddress_sorting.a libre2.a libprotobuf.a
    librocksdb.a libabsl_base.a)
  fila_find_libraries(SHARED_LIBRARIES cares z snappy bz2 lz4 zstd)
  if(NOT "${ARCHIVES};${SHARED_LIBRARIES}" MATCHES "-NOTFOUND")
    set(CONTAINS_LIBRARIES ON)
  endif()
endif()

if(CONTAINS_LIBRARIES)
  # By their files, because the targets would bring the shared libraries, and the program could end up with both.
  fila_collect_layers(fila_cli LAYERS)
  fila_collect_layers(fila_library_log LAYERS)
  add_dependencies(fila ${LAYERS})
  list(TRANSFORM LAYERS REPLACE ".+" "$<TARGET_FILE:\\0>")
  cmake_path(REPLACE_FILENAME FILE_OF_libabsl_base_a "libabsl_*.a" OUTPUT_VARIABLE ABSEIL)
  file(GLOB ABSEIL ${ABSEIL})
  target_link_libraries(fila PRIVATE fila_flags fila_allocator
    -Wl,--start-group ${LAYERS} ${ARCHIVES} ${ABSEIL} -Wl,--end-group ${SHARED_LIBRARIES}
    ${ISAL_LIBRARY} glog::glog tomlplusplus::tomlplusplus OpenSSL::SSL ${CMAKE_DL_LIBS})
else()
  target_link_libraries(fila PRIVATE fila_cli fila_allocator fila_library_log)
endif()
