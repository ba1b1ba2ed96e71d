#!/bin/bash
# RELEASE/open.sh BINARY [OTHER]: starts the stored nodes of a release with BINARY on loopback (127.77.0.1 to .5) and compares
# what they say with expected/; then kills them, starts them once more from what BINARY has stored, and compares again.
# With OTHER the node westeurope-1 runs that program: two releases side by side, as in a rolling upgrade.
# AS_IS=1 leaves the times in the files as they are: then whatever was said for a while may be over, and is not compared.
# Exit 0: nothing is lost. Needs bash, curl, jq, dig, delv, openssl, coreutils, and the ports that the files in nodes/ name.
set -u
here=$(cd "$(dirname "$0")" && pwd)
[ $# -ge 1 ] || { sed -n '2,7s/^# //p' "$0"; exit 2; }
meridian=$(realpath "$1") other=$(realpath "${2:-$1}")
# shellcheck source=e2e/released/nodes.sh
. "$here/../nodes.sh"
# shellcheck source=/dev/null
. "$here/values.sh"

# The audit logs, by their files alone.
for n in $all; do
  "$meridian" audit verify --dir "$nodes/data-$n/audit" --head "$(cat "$here/expected/head-$n")" > "$nodes/out" 2>&1 || fail "audit log of $n: $(tail -1 "$nodes/out")"
done

# A release with moved-answers.txt located clients by country.
# A program that also has the region table must give the same answers with
# "builtIn: countries" (first start), and by default must change only those in moved-answers.txt (second start).
has_regions() { [ -e "$here/moved-answers.txt" ] && "$1" version | grep -q '^regions of clients'; }
answers=$here/expected/timed-answers.txt
if has_regions "$meridian"; then echo 'geo: {builtIn: countries}' >> "$nodes/japaneast-1.yaml"; fi
use_regions() {
  sed -i '/^geo:/d' "$nodes/japaneast-1.yaml"
  awk -F'"' 'NR == FNR {moved[$4 $12] = $0; next} {print ($4 $12) in moved ? moved[$4 $12] : $0}' "$here/moved-answers.txt" "$answers" > "$nodes/answers.txt"
  answers=$nodes/answers.txt
}

start && compare "first start"
end
if has_regions "$meridian"; then use_regions; fi
[ $lost = 1 ] || { start && compare "second start"; }
conclude "$(find "$here/expected" -type f | wc -l) files of expected values hold"
