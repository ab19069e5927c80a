#!/usr/bin/env bash
# Makes a changed config or a new image take effect in the replicas of compose.yaml. It checks the config, replaces one container at a time,
# and stops at the first that fails, so the other two keep serving.
#
# Usage:   scripts/compose_restart.sh
set -euo pipefail
cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.."

REPLICAS=(replica1 replica2 replica3)
ATTEMPTS_MAX=60

if [[ $# -gt 0 ]]; then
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

docker compose run --rm -T --no-deps replica1 check-config
for replica in "${REPLICAS[@]}"; do
  # One that is down already costs nothing, and may be what the change repairs.
  if [[ -n $(docker compose ps --quiet --status running "$replica") ]]; then await_spare "$replica"; fi
  docker compose up --force-recreate --no-deps --wait "$replica"
done
