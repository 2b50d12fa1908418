# This workflow is checked with actionlint, but has not run on GitHub yet.
name: Pull request

on:
  pull_request:

permissions:
  contents: read

concurrency:
  group: pull-request-${{ github.ref }}
  cancel-in-progress: true

jobs:
  ci:
    uses: ./.github/workflows/tests.yml
    with:
      mode: ci
