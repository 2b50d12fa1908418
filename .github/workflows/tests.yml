# Sets up a runner and calls tests/run.sh, for the other workflows.
# This workflow is checked with actionlint, but has not run on GitHub yet.
name: Tests

on:
  workflow_call:
    inputs:
      mode:
        description: The option of tests/run.sh without its dashes, such as ci, all or long
        type: string
        required: true

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.mode == 'ci' && 90 || 360 }}
    # The tests install Debian's packages as root, and create network namespaces.
    container:
      image: buildpack-deps:bookworm
      options: --init --privileged --shm-size 1g
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The upgrade tests build the previous release from the history.
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: tests/run.sh "--$MODE"
        env:
          MODE: ${{ inputs.mode }}
      - uses: actions/upload-artifact@v4
        if: failure() || cancelled()
        with:
          name: test-results-${{ inputs.mode }}
          path: |
            tests/TestResults/**/*.log
            tests/TestResults/**/*.trx
