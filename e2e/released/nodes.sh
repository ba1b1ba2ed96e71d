# shellcheck shell=bash disable=SC2154
# Read by the checks: unpacks the archive of a release, starts its nodes, and compares their state with expected/.
# Set before: $release (its version), $meridian (the program), $here (this folder), and optionally $all (the nodes).
all=${all:-westus2-1 westeurope-1 japaneast-1 alone}
unpacked=$(mktemp -d -t released.XXXXXX) pids=() lost=0
nodes=$unpacked/nodes expected=$unpacked/expected
fail() { echo "LOST: $*"; lost=1; }
end() { [ ${#pids[@]} -eq 0 ] || { kill -9 "${pids[@]}" 2>/dev/null; wait "${pids[@]}" 2>/dev/null; }; pids=(); }
trap 'end; if [ "${KEEP:-}" ]; then echo "kept $unpacked"; else rm -rf "$unpacked"; fi' EXIT
ask() { local n=$1; shift; "$meridian" --server "unix://$nodes/$n.sock" "$@"; }
# read_state OUT calls the functions that readers/VERSION.sh lists in $readers.
read_state() { local reader; for reader in "${readers[@]}"; do "$reader" "$1"; done; }
tar -xzf "$here/stored/$release.tar.gz" -C "$unpacked" || exit 2
chmod -R go= "$nodes"
cd "$nodes" || exit 2 # the scaling command writes to its working directory

# shellcheck source=e2e/released/times.sh
. "$here/times.sh"
for n in $all; do [ "${AS_IS:-}" ] || move_times "$nodes/data-$n"; done
# shellcheck source=/dev/null
. "$here/readers/$release.sh"
# shellcheck source=e2e/released/upgrade.sh
. "$here/upgrade.sh"
# shellcheck source=e2e/released/differences.sh
. "$here/differences.sh"

start() {
  local n members=0
  for n in $all; do
    [ "$n" = alone ] || members=$((members + 1))
    "$meridian" serve -c "$nodes/$n.yaml" >> "$nodes/$n.log" 2>&1 < /dev/null & pids+=($!)
  done
  for n in $all; do
    for _ in $(seq 120); do ask "$n" status --ready > /dev/null 2>&1 && continue 2; sleep 0.5; done
    fail "$n does not serve a plan after a minute:"; tail -3 "$nodes/$n.log"; return 1
  done
  for _ in $(seq 60); do
    [ "$(ask westus2-1 nodes --query "length(nodes[?member=='alive'])")" = $members ] && break
    sleep 0.5
  done
  sleep 3
}

# compare_left ROUND checks the remaining minutes of timed state, of which up to ten may have passed.
compare_left() {
  local name minutes now
  while read -r name minutes; do
    now=$(awk -v n="$name" '$1 == n {print $2}' "$nodes/got/left.txt")
    [[ $now =~ ^[0-9]+$ ]] && ((minutes - now <= 10 && now - minutes <= 1)) && continue
    fail "$1: $name had $minutes minutes left, and now has ${now:-none}"
  done < "$expected/left.txt"
}

# compare ROUND [FILE...] compares the state of the running nodes with expected/, except for the given files.
compare() {
  local round=$1 f
  shift
  read_state "$nodes/got" 2> "$nodes/errors"
  while read -r f; do
    [[ " $* " == *" $f "* ]] && continue
    case $f in timed* | left.txt) [ "${AS_IS:-}" ] && continue ;; esac
    case $f in
      stopped | head-*) continue ;;
      left.txt) compare_left "$round"; continue ;;
      plans/*/service.json) jq -S . "$nodes/got/$f" > sorted && mv sorted "$nodes/got/$f" ;; # as in differences.sh
    esac
    diff -u --label "$release $f" --label "now $f" "$expected/$f" "$nodes/got/$f" > "$nodes/diff" 2>&1 && continue
    fail "$round: $f differs"; head -40 "$nodes/diff"
  done < <(cd "$expected" && find . -type f | sed 's,^\./,,' | sort)
  [ -s "$nodes/errors" ] && [ $lost = 1 ] && head -5 "$nodes/errors"
  rm -rf "$nodes/got"
}

# conclude TEXT ends a check.
conclude() {
  end
  [ $lost = 0 ] || { echo "FAILED: something that $release had is lost, see above"; exit 1; }
  echo "ok: $1"
}
