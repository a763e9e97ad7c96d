# The checks that CI leaves out or runs with fixed seeds. A failure prints the seed that repeats it.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  check:
    name: ${{ matrix.name }}
    runs-on: ${{ vars.X86_RUNNER || 'ubuntu-24.04' }}
    timeout-minutes: 300
    container:
      image: rust:bookworm
      options: --privileged --init
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: simulations
            run: make sim SEED="$SEED" SEEDS=1000000 MINUTES=20
          - name: all tests with new seeds
            run: make test-repeat ROUNDS=1
          - name: operators and networks
            run: make drill partitions SEED="$SEED"
          - name: crashes and large requests
            run: make crash hunt
          - name: upgrade from the last release
            run: make upgrade-check OLD="$(benches/baseline.sh)"
          - name: dependencies
            run: cargo install --locked cargo-deny && make deny
    env:
      # Each run has a million seeds of its own.
      SEED: ${{ github.run_number }}000000
    steps:
      - uses: actions/checkout@v5
        with:
          # The last release is built from the history.
          fetch-depth: 0
      - uses: ./.github/actions/prepare
      - run: ${{ matrix.run }}
