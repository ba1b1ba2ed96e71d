#!/bin/bash
# restore.sh VERSION BINARY: restores the backup that a release wrote, and compares the state of the restored node
# with expected/, except for the files that not-restored.txt lists. Needs what open.sh needs.
set -u
here=$(cd "$(dirname "$0")" && pwd)
[ $# -eq 2 ] || { sed -n '2,3s/^# //p' "$0"; exit 2; }
release=$1 meridian=$(realpath "$2")
# shellcheck disable=SC2034 # for the readers
restored=1
all=alone # the backend of several APIs
# shellcheck source=e2e/released/nodes.sh
. "$here/nodes.sh"

restore() { "$meridian" restore "$@" -c westus2-1.yaml > out 2>&1 || fail "restore $*: $(cat out)"; }

# The restored node takes the addresses and the sockets of the whole cluster, so that the same readers apply.
rm -r data-westus2-1
cp restored.yaml westus2-1.yaml
ln -s westus2-1.sock westeurope-1.sock
ln -s westus2-1.sock japaneast-1.sock

# The restored node does not know the names of the old nodes, and shows their IDs as the authors of overrides.
name_authors() {
  sed -i "$(jq -r '.[] | "s/\"node\": \"\(.id)\"/\"node\": \"\(.name)\"/"' "$expected/nodes.json")" "$1"/*.json
}
readers+=(name_authors)

restore "$unpacked/backup.tar.gz" --data-dir "$nodes/unchanged"
move_backup "$unpacked/backup.tar.gz" > moved.tar.gz
restore moved.tar.gz
mapfile -t skipped < <(grep '^[^#]' "$here/not-restored.txt")
all="westus2-1 alone"
[ $lost = 1 ] || { start && compare restored "${skipped[@]}"; }
conclude "the backup of $release restores its state"
