name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  linux:
    name: ${{ matrix.name }}
    runs-on: ubuntu-latest
    # The tests install Debian's Chromium, Firefox and WebKitGTK. --init reaps the processes that the crash tests kill.
    container:
      image: rust:1.100-bookworm
      options: --init --shm-size=2g
    timeout-minutes: 60
    env:
      CARGO_INCREMENTAL: '0'
    # Together these run what .ci/run does. tests/js/package/test-plan.test.mjs checks that.
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: lint, command: npm run lint }
          - { name: quick, command: npm run build && npm test }
          - { name: rust, command: npm run test:extended -- rust }
          - { name: browser, command: npm run test:browser }
          - { name: js, command: npm run test:extended -- js }
          - { name: runtimes, command: npm run test:extended -- runtimes }
          - { name: tools, command: npm run test:extended -- python libraries packaging console }
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
        with:
          cache: ${{ matrix.name }}
      - run: |
          apt-get update
          apt-get install --yes --no-install-recommends python3-pip
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: ${{ matrix.command }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ matrix.name }}
          include-hidden-files: true
          path: |
            .tools/logs
            .tools/screenshots

  gradual:
    name: The previous release beside this one
    runs-on: ubuntu-latest
    container:
      image: rust:1.100-bookworm
      options: --init --shm-size=2g
    timeout-minutes: 60
    steps:
      # The previous release is built from the history.
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - uses: ./.github/actions/setup
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: npm test -- gradual

  foreign:
    name: a foreign machine
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
      - run: node scripts/foreign-machine.mjs

  # These have never passed, so a release does not wait for them. In a called workflow, `github.workflow` is the caller's name.
  platforms:
    if: github.workflow == 'CI'
    name: js on ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
      - run: npm test -- js
        shell: bash
