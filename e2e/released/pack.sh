#!/bin/bash
# pack.sh VERSION FOLDER: packs the contents of FOLDER as stored/VERSION.tar.gz.
# The same files always give the same archive. Needs GNU tar and gzip.
set -euo pipefail
[ $# -eq 2 ] || { sed -n '2,3s/^# //p' "$0"; exit 2; }
LC_ALL=C tar -c -C "$2" --format=gnu --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX . |
  gzip -9n > "$(dirname "$0")/stored/$1.tar.gz"
