foreach(layer algorithms queue schedules journal replica store migration security transport frontend health metrics web node settings filad)
  add_subdirectory(${layer})
endforeach()
