# What `cmake --install` installs: the programs, and the client library for find_package(fila) and pkg-config.
include(CMakePackageConfigHelpers)
include(GNUInstallDirs)

# In folders of their own, because names such as google/rpc/status.pb.h and libfila_common.a are not for everybody to see.
set(HEADERS ${CMAKE_INSTALL_INCLUDEDIR}/fila)
set(PACKAGE ${CMAKE_INSTALL_LIBDIR}/cmake/fila)

foreach(part client shared common services messages flags)
  set_target_properties(fila_${part} PROPERTIES EXPORT_NAME ${part})
  install(TARGETS fila_${part} EXPORT fila-targets
    ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR}/fila LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} INCLUDES DESTINATION ${HEADERS})
endforeach()
install(DIRECTORY ${CMAKE_CURRENT_LIST_DIR}/include/ ${PROJECT_BINARY_DIR}/protos/generated/
  DESTINATION ${HEADERS} FILES_MATCHING PATTERN *.h)

install(EXPORT fila-targets NAMESPACE fila:: DESTINATION ${PACKAGE})
# A later version serves programs that were written for an earlier one.
write_basic_package_version_file(fila-config-version.cmake COMPATIBILITY AnyNewerVersion)
install(FILES ${CMAKE_CURRENT_LIST_DIR}/fila-config.cmake ${PROJECT_BINARY_DIR}/fila-config-version.cmake
  DESTINATION ${PACKAGE})

file(RELATIVE_PATH HEADERS_FROM_PC ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_FULL_INCLUDEDIR}/fila)
function(fila_install_pc NAME LIBS)
  configure_file(${CMAKE_CURRENT_LIST_DIR}/fila.pc.in ${NAME}.pc @ONLY)
  install(FILES ${PROJECT_BINARY_DIR}/${NAME}.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
endfunction()
fila_install_pc(fila "-L\${libdir}/fila -lfila_client -lfila_common -lfila_services -lfila_messages")
fila_install_pc(fila-shared "-L\${libdir} -lfila")

if(FILA_PROGRAMS)
  install(TARGETS filad fila OPTIONAL)
endif()
