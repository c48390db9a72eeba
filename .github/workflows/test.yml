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
    uses: ./.github/workflows/debian.yml
    with:
      command: .ci/run
