name: Nightly
on:
  schedule:
    - cron: "43 2 * * *"
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
defaults:
  run:
    shell: bash
jobs:
  parts:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v4
      - id: list
        run: scripts/release_checks.sh --list | jq -Rrn '"names=\([inputs | split(" ")[0]])"' >>"$GITHUB_OUTPUT"

  check:
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    runs-on: ubuntu-latest
    # As in the job `tests` of ci.yml.
    container:
      image: rust:1-bookworm
      options: --privileged --init --shm-size=2g
      volumes:
        - /tmp
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: ./.github/actions/setup
        with:
          cache-key: ${{ matrix.part }}
      - if: matrix.part == 'fuzz'
        run: cargo install --locked cargo-fuzz
      - run: scripts/release_checks.sh --again ${{ matrix.part }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: failure-${{ matrix.part }}-${{ github.run_attempt }}
          path: |
            target/release-checks
            fuzz/artifacts
