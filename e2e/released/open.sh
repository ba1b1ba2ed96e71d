#!/bin/bash
# open.sh VERSION BINARY: starts the stored nodes of a release with BINARY, and compares their state with expected/.
# It then compares their state after a kill, when they start from what BINARY has stored.
# AS_IS=1 leaves the times in the files unchanged, and does not compare state that expires.
# Needs bash, curl, jq, dig, delv, openssl, tar, gzip and coreutils.
set -u
here=$(cd "$(dirname "$0")" && pwd)
[ $# -eq 2 ] || { sed -n '2,5s/^# //p' "$0"; exit 2; }
release=$1 meridian=$(realpath "$2")
# shellcheck source=e2e/released/nodes.sh
. "$here/nodes.sh"

for n in $all; do
  "$meridian" audit verify --dir "data-$n/audit" --head "$(cat "$expected/head-$n")" > out 2>&1 ||
    fail "audit log of $n: $(tail -1 out)"
done

mkdir "$unpacked/unopened"
cp -r data-* "$unpacked/unopened"
start && compare "first start"
end

# The requests of a comparison can abort the running drill, so the second one begins with the released data again.
rm -r data-*
mv "$unpacked"/unopened/* .
[ $lost = 1 ] || { start && values "$unpacked/before-kill" 2> errors; }
end
[ $lost = 1 ] || { start && compare "second start"; }
conclude "the stored state of $release is complete"
