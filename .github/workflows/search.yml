# Looks for new faults each night, and for known vulnerabilities in the dependencies. A fault that it finds becomes a named test.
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

  vulnerabilities:
    uses: ./.github/workflows/debian.yml
    with:
      command: make vuln
