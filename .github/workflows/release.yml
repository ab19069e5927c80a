name: Release
on:
  push:
    tags: ["v*"]
  # A dry run builds and checks everything, but pushes no image and drafts no release.
  workflow_dispatch:
env:
  TAG: ${{ github.event_name == 'push' && github.ref_name || '' }}
  IMAGE_TAG: ${{ github.event_name == 'push' && github.ref_name || 'dry-run' }}
permissions:
  contents: read
defaults:
  run:
    shell: bash
jobs:
  checks:
    uses: ./.github/workflows/ci.yml

  # Nothing waits for these, because they take hours, and a fresh seed can fail by chance. The person who publishes the draft reads them.
  release-checks:
    if: github.event_name == 'push'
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
      - run: .ci/release --pgo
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

  checks-macos:
    uses: ./.github/workflows/macos.yml

  build-macos:
    needs: checks-macos
    runs-on: macos-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install
      - run: .ci/release
      - uses: actions/upload-artifact@v4
        with:
          name: macos
          path: target/artifacts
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
      - run: .ci/image "${IMAGE_TAG#v}" target/artifacts
      - uses: actions/upload-artifact@v4
        with:
          name: image-${{ matrix.runner }}
          path: target/artifacts
          if-no-files-found: error

  draft:
    needs: [checks, build, image]
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
      IMAGE: ghcr.io/${{ github.repository }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          pattern: release-*
          merge-multiple: true
          path: target/downloads
      - uses: actions/download-artifact@v4
        with:
          pattern: image-*
          merge-multiple: true
          path: target/images
      - run: sha256sum plainsong* | tee SHA256SUMS
        working-directory: target/downloads
      - if: env.TAG != ''
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          .ci/push-image "${TAG#v}" target/images "$IMAGE"
      - if: env.TAG != ''
        run: |
          notes="See CHANGELOG.md. The container image is ${IMAGE,,}:${TAG#v}."
          gh release create "$TAG" --draft --verify-tag --notes "$notes" target/downloads/*

  # The Mac's download joins the draft only if it has passed its own checks.
  add-macos:
    needs: [draft, build-macos]
    if: github.event_name == 'push'
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: macos
      - run: |
          gh release download "$TAG" --pattern SHA256SUMS --clobber
          sha256sum plainsong* | sort -u -k2 - SHA256SUMS -o SHA256SUMS
          gh release upload "$TAG" --clobber plainsong* SHA256SUMS
