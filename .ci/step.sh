# shellcheck shell=bash

# Runs a command, and prints it and its duration.
step() {
  printf '\n== %s\n' "$*"
  local start=$SECONDS
  "$@"
  printf '== done in %d s\n' "$((SECONDS - start))"
}
