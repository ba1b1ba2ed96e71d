# shellcheck shell=bash disable=SC2154,SC2034
# The kinds of state that 0.1.0 stored. Each function in $readers writes files into the folder that it is given.
# values reads the running drill, so it comes first. The others send requests that are rejected, which can abort it.
readers=(values sticky_sessions)
said='settings:settings[].{property:property,plan:plan,said:layers[].{layer:layer,value:value,by:by,reason:reason,at:at,id:id,node:node}}'

values() {
  local out=$1 v n c; mkdir -p "$out"
  ask westus2-1 nodes --query 'nodes[].{name:name,id:id,location:location,roles:roles,state:state,registeredAt:registeredAt}' > "$out/nodes.json"
  ask westus2-1 plan show --query '{version:version,by:by,reason:reason,committedAt:committedAt,planSource:planSource,writer:writer.name,why:writer.why,schedules:schedules}' > "$out/plan.json"
  ask westus2-1 plan history --limit 100 --query 'plans[].{version:version,by:by,reason:reason,committedAt:committedAt,writer:writer,serving:serving}' > "$out/history.json"
  for v in $(ask westus2-1 plan history --limit 100 --query "join(' ', plans[].version.text)" | tr -d '"'); do
    [ ! -d "$expected/plans" ] || [ -d "$expected/plans/$v" ] || continue # it would not be compared
    ask westus2-1 plan show --version "$v" --out "$out/plans/$v" > /dev/null
  done
  ask westus2-1 location list --query "locations[?id!='japaneast' && id!='uksouth'].{id:id,off:disableGateway,$said}" > "$out/locations.json"
  ask westus2-1 endpoint list shop --query "[?name!='c'].{name:name,weight:weight,status:endpointStatus,$said}" > "$out/endpoints.json"
  ask westus2-1 profile show old --query "{status:profileStatus,serving:serving,$said}" > "$out/profile.json"
  ask westus2-1 backend show orders-eu --query "{name:name,disabled:disabled,pools:pools,rule:rule,$said}" > "$out/backend.json"
  ask westus2-1 health --matrix --query 'targets[?forced].{id:id,verdict:verdict}' > "$out/forced.json"
  ask westus2-1 drill list --query "drills[?state=='ended'].{id:id,location:location,mode:mode,end:end,endedAt:endedAt,startedAt:startedAt,by:by,reason:reason,share:share,hypothesis:hypothesis,why:why}" > "$out/drills.json"
  for n in $(ask westus2-1 drill list --query "join(' ', drills[?end=='expired' && reason=='a drill that ends'].id)" | tr -d '"'); do
    ask westus2-1 drill report "$n" --format json | tr -d ' \n' | grep -oE '"decided":\{[^}]*\}|"firstApplied":\{[^}]*\}|"verdict":"[a-z_]*"|"failures":\{[^}]*\}' > "$out/report.txt"
  done
  ask westus2-1 secret list --query 'secrets[].{name:name,kind:kind,version:version,fingerprint:fingerprint,createdAt:createdAt,by:by,usedBy:usedBy}' > "$out/secrets.json"
  ask westus2-1 token list --query "tokens[?name=='watcher'].{name:name,role:role,by:by,createdAt:createdAt}" > "$out/tokens.json"
  for n in westus2-1 westeurope-1 japaneast-1 alone; do
    ask "$n" audit --after 1 --limit 8 --query "entries[?principal=='socket:0'].{seq:seq,at:at,operation:operation,target:target,change:change,reason:reason,principal:principal,outcome:outcome,status:status,prev:prev,hash:hash}" > "$out/audit-$n.json"
  done
  ask alone endpoint show two/a --query "{status:endpointStatus,$said}" > "$out/alone.json"
  { # backends by the addresses that were known last; the name servers are not there any more
    for n in westus2-1 westeurope-1 japaneast-1; do for c in orders-us orders-eu; do
      ask "$n" backend show "$c" --query "nodes[?node=='$n'].addresses[].address"
    done; done
    ask westus2-1 resolve flat --query 'answers[].data'
  } > "$out/addresses.txt"
  { # a token that was made before opens the admin API over TCP, none and a wrong one do not
    for c in "$(cat "$nodes/watcher.token")" wrong; do
      for n in 127.77.0.1 127.77.0.2 127.77.0.3; do curl -s -m 5 -o /dev/null -w '%{http_code}\n' -H "Authorization: Bearer $c" "http://$n:8053/v1/status"; done
    done
  } > "$out/token-use.txt"
  # the networks of clients: with the country table, who gets which answer is the same in every release
  for c in 2.16.0.0 5.9.0.0 24.48.0.0 31.13.64.0 41.0.0.0 61.135.0.0 81.2.69.0 103.4.16.0 126.0.0.0 133.11.1.0 141.20.1.0 177.8.0.0 190.2.0.0 196.25.1.0 200.1.1.0 203.0.113.0; do
    for n in contoso shop; do ask japaneast-1 resolve "$n" --client "$c/24" --query '{client:client,name:name,data:answers[].data,ttl:ttl,scope:scope,reason:reason}' | tr -d ' \n'; echo; done
  done > "$out/timed-answers.txt"
  # what was said for a while, with what was left of it, in minutes
  { ask westus2-1 location show uksouth --query "{off:disableGateway,$said}"
    ask westus2-1 location show japaneast --query "{$said}"
    ask westus2-1 endpoint show shop/c --query "{$said}"
    ask westus2-1 backend show orders-jp --query "{$said}"
    ask westus2-1 breaker list --query "breakers[?breaker.state=='forcedOpen'].{backend:backend,node:node,cause:breaker.cause}"
    ask westus2-1 freeze --query '{frozen:frozen,reason:intent.reason,layer:intent.layer,by:intent.by}'
    ask westus2-1 drill list --query "drills[?state=='running'].{id:id,location:location,mode:mode,share:share,by:by,reason:reason,startedAt:startedAt}"
    ask westus2-1 status --query "problems[?code=='location_removing'].subject"
  } > "$out/timed.json"
  { left uksouth "$(ask westus2-1 location show uksouth --query 'settings[].intent.until | [0]')"
    left japaneast "$(ask westus2-1 location show japaneast --query 'settings[].intent.until | [0]')"
    left shop/c "$(ask westus2-1 endpoint show shop/c --query 'settings[].intent.until | [0]')"
    left freeze "$(ask westus2-1 freeze --query 'intent.until')"
  } > "$out/left.txt"
}

sticky_sessions() {
  local out=$1 n c
  { # clients that a pool ties to a member, by cookies that were given out before
    while read -r n c; do
      curl -s -m 5 -o "$out/body" -w '%{http_code} ' -H "Cookie: stick=$c" "http://$n:8080/sticky"; head -c 6 "$out/body" | tr -d '\n'; echo
    done < "$nodes/sessions.txt"; rm -f "$out/body"
  } > "$out/sessions.txt"
}

# left NAME UNTIL prints how many minutes are left
left() { local u=${2//\"/}; [ "$u" ] && [ "$u" != null ] && echo "$1 $(( ($(date -d "$u" +%s) - $(date +%s)) / 60 ))" || echo "$1 none"; }
