# Everything by which callers come in. docs/internals/architecture.md says what each folder does.
foreach(layer shared/connections shared grpc legacy_json http/server http/api)
  add_subdirectory(${layer})
endforeach()
