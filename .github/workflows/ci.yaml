# Runs .ci/run on Debian 12, where it is developed. docs/internals/releases.md explains the workflows.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  run:
    runs-on: ${{ vars.X86_RUNNER || 'ubuntu-24.04' }}
    timeout-minutes: 120
    container:
      image: rust:bookworm
      # The tests of partitions and of full disks make namespaces and mounts.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/prepare
      - run: .ci/run
