# shellcheck shell=bash
# The build profile and test settings of `.ci/run`. To repeat one of its steps, source this file in the repository's root.

export CARGO_TERM_COLOR=never
export CARGO_INCREMENTAL=0           # Nothing is built twice here.
export CARGO_PROFILE_DEV_OPT_LEVEL=1 # The slow tests repay an optimised build.
export RUSTC_WORKSPACE_WRAPPER=$PWD/.ci/rustc
# One unit per crate takes less CPU time to compile, and instruction counts do not depend on how the compiler splits a crate.
export CARGO_PROFILE_DEV_CODEGEN_UNITS=1
export PLAINSONG_TIER=${PLAINSONG_TIER-ci}
export PROPTEST_CASES=256
if [[ -d ../shared/exports ]]; then export PLAINSONG_EXPORTS=${PLAINSONG_EXPORTS:-$PWD/../shared/exports}; fi
