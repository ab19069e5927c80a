#!/usr/bin/env bash
# Makes a changed config or a new image take effect in the replicas of compose.yaml. It checks the config, replaces one container at a time,
# and stops at the first that fails, so the other two keep serving. It asks before it removes paging.
#
# Usage:   scripts/compose_restart.sh [--yes]
set -euo pipefail
cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.."

REPLICAS=(replica1 replica2 replica3)
ATTEMPTS_MAX=60

answer=
if [[ $* == --yes || $* == -y ]]; then
  answer=yes
elif [[ $# -gt 0 ]]; then
  sed -n '2,/^[^#]/s/^# \?//p' scripts/compose_restart.sh
  [[ $1 == -h || $1 == --help ]] || exit 64
  exit
fi

# Waits until the cluster can do without a replica.
await_spare() {
  local attempt
  for ((attempt = 0; attempt < ATTEMPTS_MAX; attempt++)); do
    docker compose exec -T "$1" plainsong status --check --ignore-paging --server={replica1,replica2,replica3}:5001 &>/dev/null && return
    sleep 1
  done
  echo "$1 was not replaced, because another replica is not well: see 'docker compose ps --all' and 'docker compose logs'" >&2
  return 1
}

summary=$(docker compose run --rm -T --no-deps replica1 check-config </dev/null)
echo "$summary"
# This fails while the cluster is down, which the change may repair.
status=$(docker compose run --rm -T --no-deps replica1 status 2>/dev/null </dev/null) || true
if [[ -z $status && $summary != *$'\npages in '* ]]; then
  echo 'warning: with this config, no alert rings a phone, and no replica answers to say whether one did before' >&2
elif grep 'removes paging' <<<"$status" >&2; then
  [[ -n $answer || ! -t 0 ]] || read -rp 'Type "yes" to continue: ' answer
  if [[ $answer != yes ]]; then
    echo 'Nothing was changed. Your settings belong in packaging/settings/config.yaml. To remove paging, use --yes.' >&2
    exit 1
  fi
fi
for replica in "${REPLICAS[@]}"; do
  # One that is down already costs nothing, and may be what the change repairs.
  if [[ -n $(docker compose ps --quiet --status running "$replica") ]]; then await_spare "$replica"; fi
  docker compose up --force-recreate --no-deps --wait "$replica"
done
