name: Nightly

on:
  schedule:
    - cron: '17 3 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  seeds:
    name: ${{ matrix.name }}
    runs-on: ubuntu-latest
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: Simulators
            command: npm run test:seeds -- --minutes 240 sim database_sim spread_sim
          - name: Models and workerd histories
            command: npm run test:seeds -- --minutes 240 model sync-model archive-model release-model kv-model workerd
          - name: Export and import
            command: npm run build && ROUND_TRIP_SEEDS=2000 node --test tests/js/formats/round-trip.test.mjs tests/js/transfers/import-values.test.mjs
          - name: Killed processes
            command: npm run build && npm ci --prefix tests/runtimes --ignore-scripts && KILLS=30 node --test tests/runtimes/processes.test.mjs
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
      - run: ${{ matrix.command }}

  fuzz:
    name: Fuzzing
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
      - run: npm test -- fuzz
        env:
          FUZZ_SECONDS: '300'
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: failing-inputs
          path: tests/fuzz/artifacts

  advisories:
    name: Security advisories
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
      - uses: EmbarkStudios/cargo-deny-action@v2
        with:
          command: check advisories
