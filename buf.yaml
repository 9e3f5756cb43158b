version: v2
modules:
  - path: protos
    excludes:
      - protos/third_party
  - path: protos/third_party
breaking:
  use:
    - FILE
    - FIELD_NO_DELETE_UNLESS_NAME_RESERVED
    - FIELD_NO_DELETE_UNLESS_NUMBER_RESERVED
  ignore:
    - protos/third_party
  # A call can lose a field whose number and name stay reserved. Stored data can't, because that of every release must open.
  # These paths lack `protos`, because tests/releases/releases_test.py compares images.
  ignore_only:
    FIELD_NO_DELETE:
      - fila/peer
      - fila/v1
lint:
  use:
    - STANDARD
  ignore:
    - protos/third_party
