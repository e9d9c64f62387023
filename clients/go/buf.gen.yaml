# Generates clients/go/gen from the schema. `cargo xtask generate` runs it from the repository's root.
#
# Only messages are generated. The client calls methods by name, so the verifier, which shares the messages,
# does not depend on gRPC.
version: v2
inputs:
  - directory: .
    paths:
      - proto/muniment/v1
plugins:
  - local: protoc-gen-go
    out: .
    opt: paths=source_relative
