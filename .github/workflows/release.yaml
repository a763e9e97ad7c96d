# From a tag: builds all packages for x86-64 and ARM, installs and runs each, and only then publishes.
# Started by hand on a branch, it does everything but publish. docs/internals/releases.md has the steps.
name: Release

on:
  push:
    tags: ["v[0-9]*"]
  workflow_dispatch:

permissions:
  contents: read

env:
  IMAGE: ${{ vars.IMAGE }}

jobs:
  tag:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - if: github.ref_type == 'tag'
        run: deploy/release/version.sh "$GITHUB_REF_NAME"

  tests:
    needs: tag
    uses: ./.github/workflows/ci.yaml

  # Built on Debian 12, the packages need no later glibc than the manual says.
  programs:
    needs: tag
    strategy:
      matrix:
        machine: [x86_64, aarch64]
    runs-on: ${{ matrix.machine == 'aarch64' && (vars.ARM_RUNNER || 'ubuntu-24.04-arm') || vars.X86_RUNNER || 'ubuntu-24.04' }}
    timeout-minutes: 300
    container:
      image: rust:bookworm
      # The packages are installed in roots of their own.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/prepare
      - run: rustup component add llvm-tools
      - run: make packages
      - run: deploy/check-packages.sh archive debian pythons
      - if: matrix.machine == 'x86_64'
        name: The packages that are the same for all CPUs
        run: deploy/build-packages.sh npm chart && deploy/check-packages.sh portable npm chart
      - uses: actions/upload-artifact@v6
        with:
          name: programs-${{ matrix.machine }}
          path: |
            dist
            !dist/SHA256SUMS
            ${{ matrix.machine == 'aarch64' && '!dist/portable' || '' }}
          if-no-files-found: error

  images:
    needs: tag
    strategy:
      matrix:
        machine: [x86_64, aarch64]
    runs-on: ${{ matrix.machine == 'aarch64' && (vars.ARM_RUNNER || 'ubuntu-24.04-arm') || vars.X86_RUNNER || 'ubuntu-24.04' }}
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
      - run: deploy/build-packages.sh image
      - run: deploy/check-packages.sh image
      - uses: actions/upload-artifact@v6
        with:
          name: image-${{ matrix.machine }}
          path: |
            dist
            !dist/SHA256SUMS
          if-no-files-found: error

  publish:
    if: github.ref_type == 'tag'
    needs: [tests, programs, images]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v7
        with:
          path: dist
          merge-multiple: true
      - run: deploy/release/publish.sh "$GITHUB_REF_NAME" dist
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
          # The runner has Helm.
          HELM: helm
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
          PYPI_TOKEN: ${{ secrets.PYPI_TOKEN }}
          REGISTRY_TOKEN: ${{ secrets.REGISTRY_TOKEN }}
          REGISTRY_USER: ${{ vars.REGISTRY_USER }}
