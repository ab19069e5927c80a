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

background_pid=''

# Starts a command that gets only the processor time which nothing else wants. The caller runs `stop_background` when it exits.
start_background() {
  background_log=$(mktemp)
  # With job control, it gets a process group, which can be stopped as a whole.
  set -m
  (
    chrt --idle --pid 0 $BASHPID || renice -n 19 $BASHPID
    "$@"
  ) </dev/null &>"$background_log" &
  background_pid=$!
  set +m
}

# Waits for that command, if it has not been awaited yet, and passes on its output and its status.
await_background() {
  local status=0
  [[ -n $background_pid ]] || return 0
  tail -n +1 --follow --pid "$background_pid" "$background_log"
  wait "$background_pid" || status=$?
  background_pid=''
  rm "$background_log"
  return $status
}

stop_background() {
  [[ -n $background_pid ]] || return 0
  kill -- "-$background_pid" 2>/dev/null || true
  rm "$background_log"
}
