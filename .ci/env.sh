# shellcheck shell=bash
# The build profile and test tier of `.ci/run`. To repeat one of its steps, source this file in the repository's root.

export CARGO_TERM_COLOR=never
export CARGO_INCREMENTAL=0 # Also where a developer has turned it on, because nothing is built twice here.
export PLAINSONG_TIER=ci CARGO_PROFILE_DEV_OPT_LEVEL=1 # This tier adds the slow tests, which repay an optimised build.
export CARGO_PROFILE_DEV_DEBUG_ASSERTIONS=true
# One unit per crate takes less CPU time to compile, and instruction counts do not depend on how the compiler splits a crate.
export CARGO_PROFILE_DEV_CODEGEN_UNITS=1
export RUSTC_WRAPPER=$PWD/.ci/rustc
export PROPTEST_CASES=256
export PLAINSONG_EXPORTS=${PLAINSONG_EXPORTS:-$PWD/../shared/exports} # Sample exports; the tests say so if they are absent.
