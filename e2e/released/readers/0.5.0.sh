# shellcheck shell=bash disable=SC2154,SC2034
# The kinds of state that 0.5.0 added.
# shellcheck source=/dev/null
. "$here/readers/0.4.0.sh"
readers+=(workload_tokens activation stopped_steering health_checks external_dns)
[ "${restored:-}" ] || readers+=(sign_ins closed_api audit_copies elected_location) # these are not in a backup

# This release wrote a history of its own. See 0.4.0.sh for the meaning of these times.
alone_since=${history_date}T13:35:00Z
since=${history_date}T13:37:45Z until=${history_date}T13:39:07Z
moments="13:36:23 13:36:32 13:36:37"
incident_period=(--since "${history_date}T13:36:12Z" --until "${history_date}T13:36:37Z")
summary_period=(--since "${history_date}T09:00:00Z" --until "${history_date}T13:37:30Z")

# identify NODES BEARER prints how nodes see a caller. NODES is the last part of their addresses, as a range for curl.
identify() {
  curl -s -m 30 -H "Authorization: Bearer $2" "http://127.77.0.$1:8053/v1/caller" |
    jq -c '{name, role, profiles, status} | del(.. | nulls)' | tally
}

# The identity provider is gone. One of the three sessions has been ended.
sign_ins() {
  local n name bearer
  { for n in $cluster; do
      ask "$n" session list -o json | jq -c '.sessions[] | {id, created: .created[11:], node, remote}'
    done | tally
    while read -r name bearer; do echo "$name $(identify '[1-3]' "$bearer")"; done < "$nodes/sign-ins.txt"
    saved_session
  } > "$1/timed-sign-ins.txt"
}

# saved_session uses the file that "meridian login" wrote, at a node that must first prove that it has the session.
saved_session() {
  local file=$nodes/config/meridian/sessions.json
  sed -i -E "s/(\"expires\":\")[-0-9]{10}/\1$(date -u -d tomorrow +%F)/" "$file"
  XDG_CONFIG_HOME=$nodes/config "$meridian" --server http://127.77.0.2:8053 whoami -o json | jq -c '{name, role}'
}

base64url() { basenc --base64url -w0 | tr -d =; }

# identity_token CLAIMS prints a token of the provider. It is signed now, because it must expire within a day.
identity_token() {
  local claims="{\"iss\": \"http://127.77.0.6:9002\", \"exp\": $(($(date +%s) + 3600)), $1}"
  printf %s.%s "$(base64url <<< '{"alg": "EdDSA"}')" "$(base64url <<< "$claims")" > "$nodes/unsigned"
  printf %s. "$(< "$nodes/unsigned")"
  openssl pkeyutl -sign -rawin -inkey "$nodes/issuer.key" -in "$nodes/unsigned" | base64url
}

# Only the saved keys of the provider can verify this token.
workload_tokens() {
  identify 1 "$(identity_token '"aud": "meridian-ci", "sub": "deploy", "ref": "main"')" > "$1/timed-workload.txt"
}

# The node closed has no tokens, and its plan no longer has an access section. Its admin API must stay closed.
closed_api() {
  "$meridian" serve -c "$nodes/closed.yaml" >> "$nodes/closed.log" 2>&1 < /dev/null & pids+=($!)
  for _ in $(seq 300); do ask closed status --ready > /dev/null 2>&1 && break; sleep 0.2; done
  curl -s -m 30 -o /dev/null -w '%{http_code}\n' http://127.77.0.4:8053/v1/status > "$1/closed-api.txt"
}

# Running nodes copy their own logs again, so only the entries of a node that has left show a loss.
audit_copies() {
  local n
  for n in $cluster; do
    ask "$n" audit --node departed-1 -o json | jq -c '
      (.entries[] | {seq, at, operation, target, principal, subject, reason, outcome, hash, chain}),
      (.nodes[] | {name, state, chains: [.chains[]? | {id, verified, head}]})'
  done | tally > "$1/audit-copies.txt"
}

# active_location PROFILE prints the active location and the answer of each node, once they have a majority.
active_location() {
  local n
  for n in $cluster; do
    for _ in $(seq 60); do
      ask "$n" profile show "$1" -o json | jq -ce '.active | select(.location) | {location, activated}' && break
      sleep 0.5
    done
  done | tally
  for n in 1 2 3; do dig +short +tcp +time=30 -p 5300 @127.77.0.$n "$1.gtm.test"; done | tally
}

# Both locations are down, so only the saved result of the election keeps the second one active.
elected_location() { active_location ledger > "$1/elected-location.txt"; }

# A restored cluster keeps the override but ignores it, because the profile may have moved since the backup.
activation() {
  local code=location_activated
  [ -z "${restored:-}" ] || code=activation_ignored
  ask westus2-1 status --query "problems[?code=='$code'].subject" | jq -c . > "$1/activation.txt"
  [ "${restored:-}" ] && return # the restored node has no gateway in West Europe
  { active_location billing
    curl -s -m 30 -o /dev/null -w '%{http_code} %header{x-region}\n' -H 'Host: billing.gtm.test' \
      'http://127.77.0.[1-3]:8080/invoices'
  } > "$1/activated-location.txt"
}

# Steering is stopped for all profiles, and also for one.
stopped_steering() {
  ask westus2-1 status --query "problems[?code=='steering_stopped'].subject" | jq -c sort > "$1/stopped-steering.txt"
}

# The health statuses are frozen, so each check is also sent once.
health_checks() {
  local name
  { ask westus2-1 health -o json | jq -c '.targets[] | select(.id | startswith("checks/")) | {id, verdict}'
    for name in head send tls dns icmp gone additional-fails; do
      ask westus2-1 health probe "checks/$name" > /dev/null 2>&1
      echo "probe of $name exits with $?"
    done
  } > "$1/health-checks.txt"
}

# start_provider LOCATION ADDRESS starts the provider for ExternalDNS of the Kubernetes cluster in a location.
start_provider() {
  "$meridian" external-dns --server http://127.77.0.1:8053 --token-file "$nodes/external-dns.token" \
    --location "$1" --cluster "prod-$1" --listen "$2:8888" --status-listen "$2:8889" \
    >> "$nodes/external-dns.log" 2>&1 < /dev/null & pids+=($!)
  for _ in $(seq 300); do curl -s -m 30 -o /dev/null "http://$2:8889/healthz" && break; sleep 0.1; done
}

# webhook ADDRESS PATH [FILE] calls a provider as ExternalDNS does.
webhook() {
  curl -s -m 30 -H 'Content-Type: application/external.dns.webhook+json;version=1' \
    ${3:+--data-binary "@$3"} "http://$1:8888/$2"
}

# synchronize LOCATION ADDRESS prints the records that a provider owns, and the names that it wants to change.
synchronize() {
  start_provider "$@"
  webhook "$2" records | jq -c '.[] | {dnsName, recordType, targets}'
  webhook "$2" adjustendpoints "$nodes/external-dns-$1.json" |
    jq -c '{changed: [.[] | select(.providerSpecific).dnsName]}'
}

# After an upgrade, each provider must recognize its endpoints and leave them as they are. One of them is disabled.
external_dns() {
  local name
  { synchronize westus2 127.77.0.1
    synchronize westeurope 127.77.0.2
    for name in web media queue; do
      ask westus2-1 profile show $name -o json |
        jq -c '.name as $profile | .endpoints[] | {$profile, name, target, endpointStatus, weight}'
    done
    dig +short +tcp +time=30 -p 5300 @127.77.0.1 +subnet=5.9.0.0/24 web.gtm.test A web.gtm.test AAAA
  } > "$1/external-dns.txt"
}
