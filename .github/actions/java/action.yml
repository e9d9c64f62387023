name: Java
description: Puts a JDK and Maven on the path, on a runner or in a job's container.
inputs:
  maven-cache:
    description: The pom.xml files that identify the Maven cache. Empty for no cache.
    default: ""
runs:
  using: composite
  steps:
    - uses: actions/setup-java@dd06d9cba3e5552c54d9f8ea23572deb30010f7c # v6.0.0
      with:
        distribution: temurin
        java-version: "25"
        cache: ${{ inputs.maven-cache && 'maven' }}
        cache-dependency-path: ${{ inputs.maven-cache }}
    - run: |
        .github/scripts/install-maven.sh "$RUNNER_TEMP/maven"
        echo "$RUNNER_TEMP/maven/bin" >>"$GITHUB_PATH"
      shell: bash
