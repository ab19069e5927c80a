name: CI
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
defaults:
  run:
    shell: bash
jobs:
  lint:
    runs-on: ubuntu-latest
    container: rust:1-bookworm
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      - run: .ci/run lint

  cargo-test:
    runs-on: ubuntu-latest
    # This job installs no test tools, and has no privileges.
    container: rust:1-bookworm
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      - run: cargo test --locked

  arm:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install
      - uses: Swatinem/rust-cache@v2
      - run: cargo test --locked --no-fail-fast
      - run: scripts/kill_leader.sh

  tests:
    runs-on: ubuntu-latest
    container:
      image: rust:1-bookworm
      # The tests create namespaces, loop devices and containers, and need a real disk for their temporary files.
      options: --privileged --init --shm-size=2g
      volumes:
        - /tmp
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          # The tests build the previous release.
          fetch-depth: 0
      - uses: ./.github/actions/setup
      - uses: actions/cache@v4
        with:
          path: ~/.cache/plainsong/releases
          key: releases-${{ hashFiles('tests/released/commits.txt', 'scripts/build_release.sh') }}
      - run: scripts/build_release.sh --check
      - run: .ci/run tests
