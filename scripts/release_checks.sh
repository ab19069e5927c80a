#!/usr/bin/env bash
# Runs the checks that a release must pass. They take several hours, and need what `.ci/run` needs, on an idle machine.
#
# Usage:   scripts/release_checks.sh              runs the parts that have not passed with this source, and so resumes an earlier run
#          scripts/release_checks.sh PART…        the same, for these parts only
#          scripts/release_checks.sh --again …    also repeats what has passed, with new seeds
#          scripts/release_checks.sh --list       prints each part, whether it has passed, and what it checks
# Exit:    0 if all chosen parts have passed, else 1. Their logs are in target/release-checks.
set -euo pipefail
cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.."
source .ci/step.sh

PARTS='lint           formatting, lints, types, doc comments, and crates/platform for macOS
tests          the tests of CI in the tier "full", which also checks time bounds
long-tests     the tests that are too long for CI, and upgrades from older releases
model          the large state spaces of consensus
mutants        all deliberate bugs
seeds          10,000 fresh seeds of the simulator
on-call-seeds  10,000 fresh seeds with on-call paging
alone-seeds    10,000 fresh seeds that lose their majority
properties     the property tests, with fresh cases
fuzz           five minutes for each parser; needs cargo-fuzz
drills         all fault drills
pager-soak     two soaks of the pager, with a real Prometheus, Alertmanager and ntfy
aged           every operation on a cluster that is years old and busy, at two sizes
siege          all attacks by hostile clients'
SEEDS=10000
SEEDS_PER_BATCH=1000

run_part() {
  case $1 in
    lint) .ci/run lint ;;
    tests) scripts/build_release.sh --check && PLAINSONG_TIER=full .ci/run tests ;;
    long-tests) source .ci/env.sh && .ci/packages tests && .ci/tests --nightly --tests ;;
    model) .ci/tests --nightly --release -p model ;;
    mutants) PLAINSONG_MUTANT=all cargo test --locked --test mutants -- --include-ignored --nocapture ;;
    seeds) simulate "$1" ;;
    on-call-seeds) simulate "$1" --on-call ;;
    alone-seeds) simulate "$1" --alone ;;
    properties) PROPTEST_RNG_SEED=$(first_seed "$1") PROPTEST_CASES=1024 cargo test --locked --lib --no-fail-fast ;;
    fuzz) scripts/fuzz.sh 300 ;;
    drills) .ci/packages tests && run_drills ;;
    pager-soak) .ci/packages tests && cargo build --locked --profile dist && soak_pager "$1" 0 && soak_pager "$1" 1 ;;
    aged) .ci/packages tests && cargo build --locked --profile dist && cargo run --locked --profile dist -p lab --bin measure -- aged ;;
    siege) cargo build --locked --profile dist && cargo run --locked --profile dist -p lab --bin measure -- siege ;;
    *) fail "the part $1 has no command" ;;
  esac
}

# A part keeps its seed until it has passed, so that neither a second attempt nor a change of the source evades a failure.
first_seed() {
  [[ -s $records/$1.seed ]] || shuf -i 1-999999999 -n 1 >"$records/$1.seed"
  echo "The first seed is $(<"$records/$1.seed")." >&2
  cat "$records/$1.seed"
}

simulate() {
  local first from
  first=$(first_seed "$1")
  for ((from = first; from < first + SEEDS; from += SEEDS_PER_BATCH)); do
    [[ -e $results/$1/$from.passed ]] || step simulate_batch "$from" "$@"
  done
  exit_if_failed
}

simulate_batch() {
  cargo run --locked --release -p lab --bin sim -- --from "$1" --seeds $SEEDS_PER_BATCH "${@:3}" && touch "$results/$2/$1.passed"
}

soak_pager() {
  cargo run --locked --profile dist -p lab --bin measure -- pager-soak --seed $(($(first_seed "$1") + $2))
}

run_drills() {
  scripts/drill_all.sh "$results/drills" || return
  ! grep -F '| skip |' "$results/drills/drills.md" || fail 'these drills could not run here'
}

check() {
  mkdir -p "$results/$1"
  (failed_steps=() && run_part "$1") 2>&1 | tee -a "$results/$1/log" && touch "$results/$1/passed" && rm -f "$records/$1.seed"
}

list_parts() {
  local part purpose state
  while read -r part purpose; do
    state=pending
    [[ ! -e $results/$part/log ]] || state=failed
    [[ ! -e $results/$part/passed ]] || state=passed
    printf '%-14s %-8s %s\n' "$part" "$state" "$purpose"
  done <<<"$PARTS"
}

# Results count only for the source that they were obtained with, including changes that are not committed.
source_id=$({
  git rev-parse 'HEAD^{tree}' && git diff --binary HEAD && git ls-files -z --others --exclude-standard | xargs -0r sha256sum --
} | sha256sum | cut -c1-12)
records=target/release-checks
results=$records/$source_id

repeats=false
case ${1-} in
  --list) list_parts && exit ;;
  --help | -h) sed -n '2,/^set /s/^# \?//p' scripts/release_checks.sh && exit ;;
  --again) repeats=true && shift ;;
esac
mapfile -t names < <(cut -d' ' -f1 <<<"$PARTS")
[[ $# -gt 0 ]] || set -- "${names[@]}"
for part; do
  [[ " ${names[*]} " == *" $part "* ]] || fail "there is no part \"$part\"; the parts are: ${names[*]}"
done
for part; do
  if $repeats; then rm -rf "${results:?}/$part"; fi
  [[ -e $results/$part/passed ]] || step check "$part"
done
printf '\n== Release checks, with logs in %s\n' "$results"
list_parts
exit_if_failed
