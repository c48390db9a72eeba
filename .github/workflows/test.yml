# Runs .ci/run for each push and pull request. For the tag of a release, release.yml calls it.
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
    runs-on: ubuntu-latest
    timeout-minutes: 120
    # The tests install Debian's packages and boot its kernel. They make namespaces, mounts and control groups, and their
    # overlays need a /tmp that is no overlay itself.
    container:
      image: golang:1.26-bookworm
      options: --privileged --init --cgroupns=host
      volumes:
        - /tmp
    env:
      GOTOOLCHAIN: auto # the one that go.mod names
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests build the former releases
          persist-credentials: false
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run
