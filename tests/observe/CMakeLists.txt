# Preloaded into a node, so that it lives through hours in seconds.
add_library(stepped_clock MODULE stepped_clock.cc)
set_target_properties(stepped_clock PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
target_link_libraries(stepped_clock PRIVATE absl::time)
