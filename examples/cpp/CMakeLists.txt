cmake_minimum_required(VERSION 3.25)
project(examples CXX)

find_package(fila 0.6 REQUIRED)

foreach(program producer worker)
  add_executable(${program} ${program}.cc)
  target_link_libraries(${program} PRIVATE fila::client)
endforeach()
