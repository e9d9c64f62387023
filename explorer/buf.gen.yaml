# `npm run generate` writes src/gen, which is not committed.
version: v2
clean: true
inputs:
  - directory: ../proto
    paths:
      - ../proto/google
      - ../proto/muniment/v1
plugins:
  - local: protoc-gen-es
    out: src/gen
    opt: target=ts
