name: Nightly
on:
  schedule:
    - cron: "43 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
defaults:
  run:
    shell: bash
jobs:
  fresh-seeds:
    runs-on: ubuntu-latest
    container: rust:1-bookworm
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      - run: echo "FIRST_SEED=$(date +%s)" | tee -a "$GITHUB_ENV"
      - run: cargo run --locked --release -p lab --bin sim -- --from "$FIRST_SEED" --seeds 10000
      - run: cargo run --locked --release -p lab --bin sim -- --from "$FIRST_SEED" --seeds 10000 --on-call
      - run: PROPTEST_RNG_SEED=$FIRST_SEED PROPTEST_CASES=1024 cargo test --locked --lib --no-fail-fast

  fuzz:
    runs-on: ubuntu-latest
    container: rust:1-bookworm
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      - run: rustup toolchain install nightly --profile minimal
      - run: cargo install --locked cargo-fuzz
      - run: scripts/fuzz.sh 300
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: fuzz-inputs
          path: fuzz/artifacts

  model:
    runs-on: ubuntu-latest
    container: rust:1-bookworm
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      - run: .ci/tests --nightly --release -p model

  long-tests:
    runs-on: ubuntu-latest
    container: rust:1-bookworm
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      - run: .ci/tests --nightly --test e2e oncall::steps
      - run: PLAINSONG_TIER=full .ci/tests --test mutants
