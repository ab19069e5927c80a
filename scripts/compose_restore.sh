#!/usr/bin/env bash
# Restores the cluster of compose.yaml from a backup in the folder `backups`. It checks every replica, shows the backup, and asks. What the
# volumes still have is set aside in them. If it is interrupted, run it again.
#
# Usage:   scripts/compose_restore.sh [--yes] [--ignore-newer] [NAME]
#
#   NAME            a backup in that folder; by default that with the newest entry, if all are of one cluster
#   --ignore-newer  go on although a replica has messages or other changes that the backup lacks
#   --yes           do not ask
set -euo pipefail
cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.."

usage() { sed -n '2,/^[^#]/s/^# \{0,1\}//p' scripts/compose_restore.sh; }

from=/backups
options=(--whole-cluster)
answer=
for word in "$@"; do
  case $word in
    -h | --help) usage && exit ;;
    -y | --yes) answer=yes ;;
    --ignore-newer) options+=("$word") ;;
    -*) usage >&2 && exit 64 ;;
    *) from=/backups/$(basename -- "$word") ;;
  esac
done
# The folder itself may be named too.
[[ $from != /backups/backups ]] || from=/backups

restore() {
  docker compose run --rm -T --no-deps "replica$1" restore --from "$from" -i "$1" "${options[@]}" "$2" </dev/null
}

for id in 3 2 1; do restore $id --dry-run; done
[[ -n $answer || ! -t 0 ]] || read -rp 'All replicas will be stopped, and their data set aside. Type "yes" to continue: ' answer
if [[ $answer != yes ]]; then
  echo 'Nothing was changed. To confirm without a terminal, use --yes.' >&2
  exit 1
fi

docker compose stop
# The first replica gets the backup's data, so it comes last: the others must not outlast that with their own.
for id in 3 2 1; do restore $id --yes; done
docker compose up --wait
docker compose exec -T replica1 plainsong status
