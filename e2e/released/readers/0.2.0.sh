# shellcheck shell=bash disable=SC2154
# The kinds of state that 0.2.0 added.
# shellcheck source=/dev/null
. "$here/readers/0.1.0.sh"
readers+=(services)

# services OUT writes the state of scaling, certificates, temporary TXT records, listeners and notifications.
services() {
  local out=$1 n c
  ask westus2-1 autoscale list --query "locations[?driver].{location:location,units:units,wanted:wanted,setting:setting,node:node,driver:driver}" > "$out/scaling.json"
  ask japaneast-1 autoscale history --query 'scalings[].{at:at,location:location,from:from,to:to,by:by,reason:reason}' > "$out/scaling-history.json"
  cp "$nodes/scaled.txt" "$out/scaled.txt" # the driver's command adds a line each time it runs
  for n in westus2-1 westeurope-1 japaneast-1; do
    ask "$n" certificate list --query 'certificates[?serial].{host:host,source:source,serial:serial,issuer:issuer,notBefore:notBefore,notAfter:notAfter,directory:directory}'
  done > "$out/certificates.json"
  for n in 1 2 3; do for c in contoso.gtm.test:8443 any.shop.gtm.test:8443 contoso.gtm.test:8883; do # 8883 is a listener
    echo "127.77.0.$n $c $(openssl s_client -connect "127.77.0.$n:${c#*:}" -servername "${c%:*}" < /dev/null 2> /dev/null | openssl x509 -noout -fingerprint -sha256)"
  done; done > "$out/presented.txt"
  ask westus2-1 listener list --query 'listeners[].{name:name,protocol:protocol,port:port,tls:tls,backend:backend,routes:routes,idleSeconds:idleSeconds,drainSeconds:drainSeconds,nodes:nodes[].{node:node,addresses:addresses[].{address:address,bound:bound}}}' > "$out/listeners.json"
  ask westeurope-1 notify list --query "notifications[].{name:name,type:type,events:events,locations:locations}" > "$out/notifications.json"
  ask westeurope-1 notify list --query "notifications[?name=='tickets'].failingSince" > "$out/notification-failure.json"
  ask westus2-1 token list --query "tokens[?name=='lego'].{name:name,role:role,names:names,by:by,createdAt:createdAt}" > "$out/record-token.json"
  ask japaneast-1 certificate challenge list --query 'records[].{name:name,text:text,ttl:ttl,by:by}' > "$out/timed-records.json"
  for n in 1 2 3; do for c in _acme-challenge.www _acme-challenge.update _acme-challenge.deleted; do
    { echo "127.77.0.$n $c"; dig +short -p 5300 @127.77.0.$n $c.gtm.test TXT | sort; } | paste -sd ' '
  done; done > "$out/timed-txt.txt"
  left txt "$(ask westus2-1 certificate challenge list --query "records[?text=='first'].expiresAt | [0]")" >> "$out/left.txt"
}
