# Checked by `cargo xtask test proto`.
version: v2
modules:
  - path: proto
lint:
  use:
    - STANDARD
    - COMMENTS
  # Google's, kept as it is.
  ignore:
    - proto/google
# Against the schema of each release in tests/compat/releases. No file is exempt.
breaking:
  use:
    - FILE
  # fb80b9a's files had no go_package, so protoc could generate no Go code that depends on its value.
  except:
    - FILE_SAME_GO_PACKAGE
