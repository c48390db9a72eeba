# Looks for new faults each night. What it finds becomes a named test.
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
