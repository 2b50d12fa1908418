# This workflow is checked with actionlint, but has not run on GitHub yet.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *" # Every night: the gate and all groups.
    - cron: "17 6 * * 6" # Every Saturday: the long tier.
  workflow_dispatch:
    inputs:
      mode:
        description: The tests to run
        type: choice
        options: [all, long]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/tests.yml
    with:
      mode: ${{ inputs.mode || (github.event.schedule == '17 6 * * 6' && 'long') || 'all' }}

  orleans:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: tests/orleans.sh latest

  models:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    container: buildpack-deps:bookworm # The script installs Debian's SPIN.
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: tests/models/check.sh
