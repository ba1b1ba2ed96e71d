# shellcheck shell=bash disable=SC2154,SC2034
# The kinds of state that 0.6.0 added.
# shellcheck source=/dev/null
. "$here/readers/0.5.0.sh"
readers+=(previous_secrets)
[ "${restored:-}" ] || readers+=(election_records held_plan) # these are not in a backup

# This release wrote a history of its own. See 0.4.0.sh for the meaning of these times.
alone_since=${history_date}T11:48:00Z
since=${history_date}T11:49:12Z until=${history_date}T11:50:05Z
moments="11:48:58 11:49:05 11:49:10"
incident_period=(--since "${history_date}T11:48:45Z" --until "${history_date}T11:49:12Z")
summary_period=(--since "${history_date}T08:00:00Z" --until "${history_date}T11:49:30Z")

# Only the first of these secrets has been replaced.
previous_secrets() {
  local name
  for name in replaced-key hook; do
    ask westus2-1 secret rollback $name --dry-run > /dev/null 2>&1
    echo "rollback of $name exits with $?"
  done > "$1/previous-secrets.txt"
}

# The first location of each profile is healthy, but stock has failed over, an operator has switched cart over, and
# accounts follows its primaryCheck. The first location of ledger is deposed.
election_records() {
  local name
  { for name in stock cart accounts; do active_location $name; done
    ask westus2-1 status --query "problems[?code=='location_deposed'].subject" | jq -c sort
  } > "$1/election-records.txt"
}

# The file of the node held failed its probes. It stays held, although its target, the node closed, now runs.
# Two more health checks fail, but one of them has passed before.
held_plan() {
  local codes="problems[?code=='plan_held' || code=='check_never_passed'].[code, subject]"
  "$meridian" serve -c "$nodes/held.yaml" >> "$nodes/held.log" 2>&1 < /dev/null & pids+=($!)
  for _ in $(seq 120); do
    ask held status --query "$codes" 2> /dev/null | grep -q check_never_passed && break
    sleep 0.5
  done
  { ask held status --query "$codes" | jq -c sort
    ask held plan show --query version.text
    dig +short +tcp +time=30 -p 5300 @127.77.0.13 www.held.test
  } > "$1/held-plan.txt"
}
