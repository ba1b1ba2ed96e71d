# shellcheck shell=bash disable=SC2154
# The kinds of state that 0.3.0 added.
# shellcheck source=/dev/null
. "$here/readers/0.2.0.sh"
readers+=(subscriptions quotas signing_keys learned_latency drill_reports)
cluster="westus2-1 westeurope-1 japaneast-1"

# call PATH [KEY] prints the status and the reason with which each gateway responds.
call() {
  curl -s -m 5 -o /dev/null -w '[%{http_code} %header{meridian-reason}]' -H "Ocp-Apim-Subscription-Key: ${2:-}" "http://127.77.0.[1-3]:8080/$1"
}

subscriptions() {
  local n name key
  for n in $cluster; do
    ask "$n" subscription list --query 'subscriptions[].{name:name,displayName:displayName,scope:scope,state:state,owner:owner.id,email:owner.email,createdAt:createdAt,by:by,expiresAt:expiresAt,primaryKeySetAt:primaryKeySetAt,secondaryKeySetAt:secondaryKeySetAt}'
  done > "$1/subscriptions.json"
  while read -r name key; do echo "$name $(call keyed "$key")"; done < "$nodes/subscription-keys.txt" > "$1/subscription-use.txt"
}

# Each counter is at exactly 3 if a limit of 3 rejects a call and a limit of 4 admits it. Neither call is counted.
quotas() {
  local api
  { for api in lifetime-3 lifetime-4 period-3 period-4; do echo "$api $(call $api)"; done
    echo "subscription $(call metered "$(awk '$1 == "fabrikam-secondary" {print $2}' "$nodes/subscription-keys.txt")")"
  } > "$1/quotas.txt"
}

# The rollover waits for a DS record in a parent zone that does not exist, so time does not advance it.
signing_keys() {
  local n anchor
  for n in $cluster; do
    ask "$n" dnssec status --query 'zones[].{zone:zone,state:state,rollover:rollover,ds:ds,keys:keys[].{tag:tag,algorithm:algorithm,role:role,state:state,created:created,dnskey:dnskey}}'
  done > "$1/dnssec.json"
  for n in 1 2 3; do # delv trusts one key at a time, so both private keys must have been decrypted
    for anchor in old new; do
      { echo "127.77.0.$n $anchor"
        delv -a "$nodes/anchor-$anchor.conf" +root=gtm.test -p 5300 @127.77.0.$n +short +trust static.gtm.test A 2>&1
      } | head -3 | paste -sd ' '
    done
  done > "$1/dnssec-validation.txt"
}

# Samples expire only in a new version of the table, and none is published while failover is frozen.
learned_latency() {
  local n c
  for n in $cluster; do
    ask "$n" latency export --all | grep -v '^#'
    for c in 24.48.0.0/24 2001:4860:7::/48; do ask "$n" resolve fastest --client $c --query 'answers[].data'; done
  done > "$1/timed-latency.txt"
}

# Later releases may add fields to a report, so only the recorded ones are read.
# Each line begins with the number of nodes that have the value.
drill_reports() {
  local n id recorded=$expected/drill-report.txt
  id=$(ask westus2-1 drill list --query "drills[?reason=='a report to keep'].id | [0]" | tr -d '"')
  for n in $cluster; do
    ask "$n" drill report "$id" --format json | jq -r 'paths(type != "object" and type != "array") as $p | "\($p | join(".")) \(getpath($p) | tojson)"'
  done | if [ -s "$recorded" ]; then awk 'NR == FNR {known[$2]; next} $1 in known' "$recorded" -; else cat; fi |
    LC_ALL=C sort | uniq -c | sed 's/^ *//' > "$1/drill-report.txt"
}
