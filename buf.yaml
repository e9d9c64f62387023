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
