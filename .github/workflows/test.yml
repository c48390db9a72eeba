# Runs the tests for each push and pull request: .ci/run, which includes `make test`, on Debian 12, and `make demo` and
# `make test` on Debian 13. For the tag of a release, release.yml calls it.
name: test

on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/debian.yml
    with:
      command: .ci/run

  debian-13:
    uses: ./.github/workflows/debian.yml
    with:
      release: trixie
      command: make demo && make test
