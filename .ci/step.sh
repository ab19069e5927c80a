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

# Runs the command after the label $1, and appends its wall, user and system seconds to the file $STEP_TIMES, if that is set. In a
# subshell, the time of a background command that ends meanwhile is not counted.
record_times() (
  TIMEFORMAT="%0R|%U|%S|${1//%/%%}"
  { time "${@:2}" 2>&3 3>&-; } 3>&2 2>>"${STEP_TIMES:-/dev/null}"
)

# Runs a command, and prints it and its duration. A failure is only recorded, so that one run shows all problems.
step() {
  printf '\n== %s\n' "$*"
  local start=$SECONDS result='done'
  if ! record_times "$*" "$@"; then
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

# The log of each command in the background, by its process id.
background_logs=()

# Starts a command that gets only the processor time which nothing else wants. The caller runs `stop_background` when it exits.
start_background() {
  local log
  log=$(mktemp)
  # With job control, it gets a process group, which can be stopped as a whole.
  set -m
  (
    chrt --idle --pid 0 $BASHPID || renice -n 19 $BASHPID
    "$@"
    exit_if_failed
  ) </dev/null &>"$log" &
  background_logs[$!]=$log
  set +m
}

# Waits for those commands, passes on their output, and records their failures.
await_background() {
  local pid log
  for pid in "${!background_logs[@]}"; do
    log=${background_logs[pid]}
    tail -n +1 --follow --pid "$pid" "$log"
    wait "$pid" || failed_steps+=("in the background: $(sed -n 's/^Failed step: //p' "$log")")
    unset 'background_logs[pid]'
    rm "$log"
  done
}

stop_background() {
  local pid
  for pid in "${!background_logs[@]}"; do
    kill -- "-$pid" 2>/dev/null || true
    rm "${background_logs[pid]}"
  done
}
