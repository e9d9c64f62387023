# Java's code from the schema, which `cargo xtask test java` generates into target/.
version: v2
inputs:
  - directory: .
    paths:
      - proto/muniment/v1
      - proto/muniment/admin
managed:
  enabled: true
  disable:
    # Google's own options stay: a library has these messages.
    - path: google
  override:
    - file_option: java_package_prefix
      value: example
plugins:
  # By the protoc of the PATH, which pom.xml names with its version.
  - protoc_builtin: java
    out: .
  - local: protoc-gen-grpc-java
    out: .
    opt: "@generated=omit"
