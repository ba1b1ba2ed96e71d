# shellcheck shell=bash disable=SC2154
# The kinds of state that 0.4.0 added.
# shellcheck source=/dev/null
. "$here/readers/0.3.0.sh"
readers+=(unusable_files team_tokens former_nodes includes profile_overrides signing_state jwt_keys purges)
readers+=(terraform_records)
[ "${restored:-}" ] || readers+=(timeline past_answers incident_report traffic_peaks) # these are not in a backup

# The period of the history that is compared, and times at which the profile pay was healthy, disabled in West Europe,
# and partly returned. They are on the date to which times.sh has moved the history.
since=${history_date}T16:33:00Z until=${history_date}T16:35:20Z
moments="16:34:30 16:34:43 16:34:49"
# The periods of the first events of the node alone, of the failed requests, and of the summary.
alone_since=${history_date}T16:32:00Z
incident_period=(--since "${history_date}T16:34:21Z" --until "${history_date}T16:34:49Z")
summary_period=(--since "${history_date}T12:00:00Z" --until "${history_date}T16:37:30Z")

# tally prints each distinct line once, after the number of nodes that gave it.
tally() { LC_ALL=C sort | uniq -c | sed 's/^ *//'; }

# A node recreates some state if it cannot open the file, so only its status shows that.
unusable_files() {
  local n
  for n in $cluster alone; do
    ask "$n" status -o json | jq -c '[.problems[]? | select(.subject // "" | startswith("state/")) | .subject]'
  done > "$1/unusable-files.txt"
}

timeline() {
  local n
  for n in $cluster; do
    ask "$n" events --since "$since" --until "$until" -o json |
      jq -c '.events[] | {at: .at[11:], kind, subject, by, profiles, locations}'
  done | tally > "$1/events.txt"
  ask alone events --since "$alone_since" --until "$since" -o json |
    jq -c '.events[] | {at: .at[11:], kind, subject}' >> "$1/events.txt"
}

past_answers() {
  local n at
  for n in $cluster; do
    for at in $moments; do
      ask "$n" resolve pay --client 5.9.0.0/24 --at "${history_date}T${at}Z" --explain -o json | jq -c --arg at "$at" '
        .groups[] | {$at, nodes, status, plan: .plan.text} +
          {answers: [.possible[]?.answers[].data], causes: [.causes[]?.reason]}'
    done
    # This answer depends on the learned latency.
    ask "$n" resolve fastest --client 24.48.0.0/24 --at "$until" -o json |
      jq -c '.groups[] | {nodes, status, answers: [.possible[]?.answers[].data]}'
  done | tally > "$1/past-answers.txt"
}

# The second report covers more than three hours, so it is read from the summary.
incident_report() {
  local n counts='def counts: {requests, counted, estimated, failed};'
  for n in $cluster; do
    ask "$n" report "${incident_period[@]}" -o json | jq -c "$counts"'
      (.failures | counts), (.profiles[] | {profile, answers} + counts), (.actions[] | {kind, by, location}),
      (.incidents[] | {locations, millisecondOfDay: (.from % 86400000), length: (.to - .from)} + (.failures | counts))'
    ask "$n" report "${summary_period[@]}" --profile pay -o json |
      jq -c "$counts"'{summary: (.failures | counts)}'
  done | tally > "$1/incident-report.txt"
}

# try TOKEN METHOD PATH [BODY] prints the status of a request to the admin API. Changes are dry runs.
try() {
  local url=http://127.77.0.1:8053/v1/$3 body=()
  [ "$2" = GET ] || url+='?dryRun=true'
  [ $# = 3 ] || body=(-H 'Content-Type: application/json' -d "$4")
  curl -s -m 30 -o /dev/null -w '%{http_code} ' -X "$2" \
    -H "Authorization: Bearer $(cat "$nodes/$1.token")" "${body[@]}" "$url"
  echo "$*"
}

team_tokens() {
  local n url fields='{name:name,role:role,profiles:profiles,allowedAddresses:allowedAddresses,createdAt:createdAt}'
  for n in $cluster; do
    ask "$n" token list --query "tokens[?profiles].$fields" | jq -c '.[]'
  done | tally > "$1/team-tokens.txt"
  { try pay-viewer GET profiles/pay
    try pay-viewer GET profiles/store
    try pay-viewer PATCH profiles/pay/endpoints/us '{"endpointStatus": "Disabled"}'
    try pay-oncall GET profiles/store
    try pay-oncall PATCH profiles/store/endpoints/lab '{"endpointStatus": "Disabled"}'
    try pay-oncall PATCH profiles/shop/endpoints/a '{"endpointStatus": "Disabled"}'
    try pay-oncall PATCH locations/lab '{"disableGateway": true}'
    try pay-oncall PUT plan/backends/pay-new '{"url": "http://10.1.2.3:8080"}'
    try pay-admin GET tokens
    try pay-admin GET plan/document
    try pay-admin DELETE secrets/pay-key
    try pay-admin DELETE secrets/store-key
    try pay-admin PUT plan/backends/shop-new '{"url": "http://10.1.2.3:8080"}'
    try pay-admin PUT plan/recordSets/new:A '{"values": ["10.1.2.3"]}'
    for url in 10.1.2.3:8080 10.2.2.3:8080 db.pay.internal:8080 db.pay.internal:8081 db.shop.internal:8080; do
      try pay-admin PUT plan/backends/pay-new "{\"url\": \"http://$url\"}"
    done
    for n in pay-admin pay-oncall; do
      ask westus2-1 --token-file "$nodes/$n.token" profile list -o json |
        jq -c --arg token $n '{$token, sees: [.profiles[].name]}'
    done
  } > "$1/team-token-use.txt"
}

# in_backup ENTRY prints an entry of a new backup. It shows records that no command lists.
in_backup() { ask westus2-1 backup - 2> /dev/null | tar -xzO "$1"; }

# Each of these tokens was created at a node that has left. One node was retired, and the other discarded.
former_nodes() {
  { try retired GET status
    try discarded GET status
    in_backup manifest.json |
      jq -c '.records.formerNodes | to_entries[] | select(.value.node.discarded) | {discarded: .key}'
  } > "$1/former-nodes.txt"
}

# The cluster got its merged document through the API. The node alone merges its files at each start.
includes() {
  { "$meridian" check "$nodes/service.yaml" > /dev/null 2>&1 && echo "service.yaml is valid"
    ask alone status --query "problems[?starts_with(code, 'plan_')].code" | jq -c . # it could be serving its saved plan
    ask alone plan show --query version.text
    ask alone resolve search --query 'answers[].data' | jq -c .
    curl -s -m 30 -w '\n' http://127.77.0.5:8080/search
    curl -s -m 30 -w '\n' -H 'Host: pay.gtm.test' http://127.77.0.1:8080/team
  } > "$1/includes.txt"
  ask westus2-1 steering -o json | jq -c '.services[] | {profile, mode}' | LC_ALL=C sort -u > "$1/steering.txt"
}

# One location has a share for one profile, and the other a gradual return that the freeze has stopped.
profile_overrides() {
  local location
  for location in westeurope japaneast; do
    ask westus2-1 location show $location -o json |
      jq -c '.profiles[] | .profile as $profile | .settings[] | select(.intent) |
        {$profile, property, effective} + (.intent | {id, by, reason})'
  done > "$1/profile-overrides.txt"
  ask westus2-1 status --query "problems[?code=='ramp_stopped'].subject" | jq -c . >> "$1/profile-overrides.txt"
}

# An operator has confirmed which DS record the parent zone has.
signing_state() {
  local n
  for n in $cluster; do
    ask "$n" dnssec status -o json | jq -c '.zones[] | {zone, dsMayExist, parentDS}'
  done | tally > "$1/dnssec-ds.txt"
}

# The identity provider is gone, so only its saved keys can verify the token.
jwt_keys() {
  local token
  token=$(cat "$nodes/member.jwt")
  for token in "$token" "${token%.*}.AAAA"; do
    curl -s -m 30 -o /dev/null -w '[%{http_code}]' -H "Authorization: Bearer $token" 'http://127.77.0.[1-3]:8080/members'
    echo
  done > "$1/timed-jwt.txt"
}

purges() { in_backup records/purges | grep -ao '"pattern":"[^"]*"' > "$1/timed-purges.txt"; }

terraform_records() {
  local question
  for question in {docs,webmail,home,blog,status,wiki}.gtm.test/CNAME {mail.eu,ftp.gtm.test}.gtm.test/A \
    x.any.gtm.test/AAAA gtm.test/{MX,TXT} _imaps._tcp.gtm.test/SRV; do
    dig +short +tcp +time=30 -p 5300 @127.77.0.1 "${question%/*}" "${question#*/}" | sed "s,^,$question ,"
  done | LC_ALL=C sort > "$1/terraform-records.txt"
}

# terraform_changes prints the values that terraform/change.hcl changes.
terraform_changes() {
  local question
  ask westus2-1 location show lab --query latitude
  ask westus2-1 secret list --query "secrets[?name=='store-key'].version | [0]"
  for question in store.gtm.test/A docs.gtm.test/CNAME gtm.test/TXT; do
    dig +noall +answer +tcp +time=30 -p 5300 @127.77.0.1 "${question%/*}" "${question#*/}" | awk '{print $1, $2, $4}'
  done
}

# The first prediction takes a few seconds. Only the recorded traffic reached 15 % of the capacity.
traffic_peaks() {
  for _ in $(seq 60); do
    ask westus2-1 status -o json |
      jq -c '.headroom[] | select(.location == "westeurope" and .load) | {result, high: (.load > 15)}' \
        > "$1/timed-peaks.txt"
    [ -s "$1/timed-peaks.txt" ] && break
    sleep 0.5
  done
}
