#!/bin/bash
# interfaces.sh VERSION BINARY: fails if BINARY has lost something that interfaces/ lists for the latest release, VERSION:
#   cli.txt        commands and flags, from --help
#   openapi.json   routes, roles, parameters, fields and enumerated values, from /openapi.json of a node
#   schema-*.json  keys, values and limits of the node file and the service document, from configs/schema
#   documents.txt  required keys, from the errors that check reports for interfaces/probe-*.json
#   metrics.txt    names, types and labels of metrics, from /metrics of the stored nodes, and names in the program
# Additions are allowed, except for required parameters, fields and keys. KEEP=1 keeps the lists that were found.
# Needs what open.sh needs.
set -u
here=$(cd "$(dirname "$0")" && pwd)
[ $# -eq 2 ] || { sed -n '2,9s/^# //p' "$0"; exit 2; }
release=$1 meridian=$(realpath "$2")
# shellcheck source=e2e/released/nodes.sh
. "$here/nodes.sh"
got=$nodes/interfaces; mkdir "$got"; export LC_ALL=C

# lose TEXT fails unless interfaces/removed.txt lists the loss.
mapfile -t removed < <(grep '^[^#]' "$here/interfaces/removed.txt")
declare -A matched
lose() {
  local pattern
  for pattern in "${removed[@]}"; do
    # shellcheck disable=SC2053 # it is a pattern
    if [[ $1 == ${pattern//[/\\[} ]]; then matched[$pattern]=1; return; fi
  done
  fail "$1"
}

verbs() { # verbs VERB...: a line for each verb and flag below it
  local help c; help=$("$meridian" "$@" --help 2>&1)
  echo "meridian${*:+ $*}"
  sed -n '/^Flags:/,/^$/p' <<< "$help" | sed -nE "s/^ +(-[a-z], )?(--[a-z0-9-]+)( [a-zA-Z0-9]+)?  .*/meridian${*:+ $*} \1\2\3/p"
  sed -n '/^Available Commands:/,/^$/p' <<< "$help" | awk '/^ +[a-z]/ && $1 != "help" {print $1}' |
    while read -r c; do verbs "$@" "$c" < /dev/null; done
}
verbs | sort -u > "$got/cli.txt"

for d in node service; do
  narrowed=$(jq -rn --argjson defaults false --slurpfile old "$here/interfaces/schema-$d.json" --slurpfile new "$here/../../configs/schema/$d.json" \
    -f "$here/schema.jq") || fail "the $d schemas could not be compared"
  [ -z "$narrowed" ] || while read -r line; do lose "$d schema: $line"; done <<< "$narrowed"
done

# A key is required if check reports an error for it although the file does not contain it.
for probe in "$here"/interfaces/probe-*.json; do # check reports a limited number of errors for one file
  d=${probe##*/probe-}; d=${d%%[-.]*}
  "$meridian" check -o json "$probe" 2> /dev/null | jq -r --arg d "$d" --slurpfile probe "$probe" '
    [$probe[0] | paths | map(if type == "number" then "[\(.)]" else ".\(.)" end) | add[1:]] as $present |
    ([.[].problems[] | select(.warning | not) | .path // ""] - $present - [""])[] | "\($d) requires \(.)"'
done | sort -u > "$got/documents.txt"

start || { echo "FAILED: the nodes did not start"; exit 1; }
curl -s -m 10 --unix-socket "$nodes/westus2-1.sock" http://localhost/openapi.json > "$nodes/openapi.json"
jq -r -f "$here/openapi.jq" "$nodes/openapi.json" | sort -u > "$got/openapi.txt"
question='\0\01\01\0\0\01\0\0\0\0\0\01\07contoso\03gtm\04test\0\0\01\0\01' # a DNS query
question+='\0\0\051\04\0320\0\0\0\0\0\013\0\010\0\07\0\01\030\0\05\011\0' # with a client subnet
for n in 1 2 3; do
  for q in "$question" "${question/'\07contoso'/'\04shop'}"; do printf %b "$q" > "/dev/udp/127.77.0.$n/5300"; done
  { printf %b "\0\064$question" >&3; head -c 2 <&3 > "$nodes/answer"; } 3<> "/dev/tcp/127.77.0.$n/5300"
  for u in sticky orders/1 status-0123456789abcdef nothing; do curl -s -m 5 -o "$nodes/answer" -H 'Host: contoso.gtm.test' "http://127.77.0.$n:8080/$u"; done
done
ask westus2-1 location disable westeurope --for 1m --bypass degraded,relay,minEnabledLocations,emptyAnswer,stored \
  --reason interfaces > out 2>&1 || fail "disabling a location: $(cat out)"
curl -s -m 5 -o "$nodes/answer" -H 'Host: contoso.gtm.test' http://127.77.0.2:8080/sticky
sleep 2
for n in $all; do curl -s -m 10 --unix-socket "$nodes/$n.sock" http://localhost/metrics; done > "$nodes/metrics"
{ sed -n 's/^# TYPE //p' "$nodes/metrics"
  grep -v '^#' "$nodes/metrics" | grep '{' | sed -E 's/"([^"\\]|\\.)*"//g; s/\}.*//; s/[{,]/ /g; s/=//g' | sort -u | awk '{for (i = 2; i <= NF; i++) print $1 " {" $i "}"}'
  # those that appear only when something has happened
  sed -n 's/ in the program$//p' "$here/interfaces/metrics.txt" | while read -r m; do grep -aqF "$m" "$meridian" && echo "$m in the program"; done
} | sort -u > "$got/metrics.txt"
end

cp "$here"/interfaces/*.txt "$nodes"
jq -r -f "$here/openapi.jq" "$here/interfaces/openapi.json" | sort -u > "$nodes/openapi.txt"
for f in cli openapi documents metrics; do
  while read -r line; do lose "$f: $line"; done < <(comm -23 "$nodes/$f.txt" "$got/$f.txt")
  while read -r line; do
    route=$(cut -d ' ' -f 1,2 <<< "$line") # a route that is new may need what it likes
    [ $f = openapi ] && ! grep -qxF "$route" "$nodes/$f.txt" && continue
    fail "$f: now needed: $line"
  done < <(comm -13 "$nodes/$f.txt" "$got/$f.txt" | grep ' requires ')
done
for pattern in "${removed[@]}"; do
  [ "${matched[$pattern]:-}" ] || fail "removed.txt: nothing matches $pattern"
done
conclude "the interfaces of $release still exist"
