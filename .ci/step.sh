# shellcheck shell=bash
# Functions that the scripts of CI share.

failed_steps=()

fail() {
  echo "$0: $*" >&2
  exit 1
}

check_tier() {
  [[ ${PLAINSONG_TIER-quick} =~ ^(quick|ci|full)$ ]] || fail "PLAINSONG_TIER is \"$PLAINSONG_TIER\"; use quick, ci or full"
}

# Runs a command, and prints it and its duration. A failure is only recorded, so that one run shows all problems.
step() {
  printf '\n== %s\n' "$*"
  local start=$SECONDS result='done'
  if ! "$@"; then
    result=FAILED
    failed_steps+=("$*")
  fi
  printf '== %s in %d s\n' "$result" "$((SECONDS - start))"
}

exit_if_failed() {
  if [[ ${#failed_steps[@]} -gt 0 ]]; then
    printf 'Failed step: %s\n' "${failed_steps[@]}"
    exit 1
  fi
}
