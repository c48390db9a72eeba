# Each night, runs the tests that CI leaves out, and looks for new faults and for known vulnerabilities in the dependencies.
# A new fault becomes a named test.
name: search

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  search:
    uses: ./.github/workflows/debian.yml
    with:
      command: make search SEARCHTIME=120m

  test-all:
    uses: ./.github/workflows/debian.yml
    with:
      command: make test-all

  vulnerabilities:
    uses: ./.github/workflows/debian.yml
    with:
      command: make vuln
