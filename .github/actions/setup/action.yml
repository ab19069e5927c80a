name: Set up
description: Prepares a job that runs in the Debian container, after the checkout.
inputs:
  cache-key:
    description: Separates the build caches of the jobs of a matrix.
    default: ""
runs:
  using: composite
  steps:
    # The checkout belongs to the runner's user, and the job runs as root.
    - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      shell: bash
    # This installs what rust-toolchain.toml names.
    - run: rustup toolchain install
      shell: bash
    - uses: actions/setup-node@v4
      with:
        node-version: 26
    # `.ci/packages` installs ntfy with it.
    - uses: mamba-org/setup-micromamba@v2
    - uses: Swatinem/rust-cache@v2
      with:
        key: ${{ inputs.cache-key }}
    # The cache keeps only parts of the tools in this folder.
    - run: rm -rf target/tmp
      shell: bash
