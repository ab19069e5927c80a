name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
defaults:
  run:
    shell: bash
jobs:
  checks:
    uses: ./.github/workflows/ci.yml

  release-checks:
    uses: ./.github/workflows/nightly.yml

  # Each architecture is built on a machine of its own, because the optimisation and the packaging run the program.
  build:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    container: rust:1-bookworm
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
        with:
          # The package's version contains the number of commits.
          fetch-depth: 0
      - uses: ./.github/actions/setup
        with:
          cache-key: ${{ matrix.runner }}
      - run: rustup component add llvm-tools
      - run: TAG=$GITHUB_REF_NAME .ci/release --pgo
      # `draft` puts the files of all jobs into one folder.
      - run: mv target/artifacts/SHA256SUMS "target/artifacts/$(uname -m).sha256"
      - uses: actions/upload-artifact@v4
        with:
          name: release-programs-${{ matrix.runner }}
          path: target/artifacts
          if-no-files-found: error
      # An artifact keeps neither modes nor empty folders.
      - run: tar -cf staged.tar target/staged/plainsong target/staged/ca-certificates.crt target/staged/data
      - uses: actions/upload-artifact@v4
        with:
          name: staged-${{ matrix.runner }}
          path: staged.tar
          if-no-files-found: error

  # This is a job of its own, because the container of `build` has no Docker.
  image:
    needs: build
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: staged-${{ matrix.runner }}
      - run: tar -xf staged.tar
      - run: .ci/image "${GITHUB_REF_NAME#v}" target/artifacts
      - uses: actions/upload-artifact@v4
        with:
          name: release-image-${{ matrix.runner }}
          path: target/artifacts
          if-no-files-found: error

  draft:
    needs: [checks, release-checks, build, image]
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          pattern: release-*
          merge-multiple: true
      - run: sha256sum --check ./*.sha256
      - run: sha256sum plainsong* | tee SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." plainsong* SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
