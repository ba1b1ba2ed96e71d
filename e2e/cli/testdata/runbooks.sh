# The scenario of TestDocumentedOperations. It builds a cluster, causes the failures
# that the runbooks are for, and checks the effect of the documented commands.
#
# A line "#run PAGE#SECTION" stands for the next block marked "sh cluster" in that
# section. The script is cut after each such line, and every piece runs in a new shell
# that begins with the text above "#begin".
#
# shellcheck shell=bash disable=SC2034 # the documented commands use the variables

export MERIDIAN_SERVERS=unix://$PWD/westus2-1.sock,unix://$PWD/westeurope-1.sock,unix://$PWD/japaneast-1.sock

retry() { until "$@"; do sleep 0.2; done; }
refused() { if "$@"; then echo "was not refused: $*"; exit 1; fi; }
shows() { local text=$1 out; shift; out=$("$@") && grep -q -- "$text" <<<"$out"; }

serve() {
  meridian serve -c "$1.yaml" >>"$1.log" 2>&1 &
  echo $! >"$1.pid"
}
crash() { kill -9 "$(cat "$1.pid")"; }
gone() { ! kill -0 "$(cat "$1.pid")" 2>/dev/null; }

# systemctl acts on the node named by $NODE.
systemctl() {
  if [ "$1" = restart ]; then
    kill "$(cat "$NODE.pid")"
    retry gone "$NODE"
  fi
  serve "$NODE"
}

member() { retry shows "$2" meridian nodes -o json --query "nodes[?name=='$1'].member"; }
health() { retry shows "$2" meridian location show "$1" -o json --query 'gateways[].verdict'; }
ready() { retry meridian --server "unix://$PWD/$1.sock" status --ready; }
answer() { dig +short @127.0.0.2 -p 5300 contoso.gtm.test "+subnet=$1"; }
get() { curl -sfi -H "Host: ${3:-contoso.gtm.test}" "http://$1:8080$2"; }
uses() { shows "Backend-Path: $1" get 127.0.0.2 /orders/7; }
key() { meridian cluster keys -o json --query "keys[?$1contains(using, 'westus2-1')].fingerprint | [0]" | tr -d '"'; }

# configure runs init in a directory, with the given flags. The backends get the names that the manual uses.
configure() {
  meridian init "$@" --local --zone gtm.test --name contoso --tls none --reference 127.0.0.9:9000 \
    --backend "West US 2=http://127.0.0.9:9000/us" --backend "West Europe=http://127.0.0.9:9000/eu"
  sed -i -e 's/westus2-backend1/orders-us/; s/westeurope-backend1/orders-eu/' \
    -e '/^apis:/a\  - {name: orders, path: /orders, backend: nearest}' "$1/service.yaml"
}
regions=(--node "West US 2=127.0.0.1" --node "West Europe=127.0.0.2")
ttl() { retry shows "^$1$" meridian profile show contoso -o json --query ttl; }

TARGET=@westeurope/westeurope-1/127.0.0.2
europe=81.2.69.0/24
america=8.8.8.0/24

#begin
#run install.md#forming-a-cluster
configure two "${regions[@]}" --plan-source api
configure three "${regions[@]}" --node "Japan East=127.0.0.3"
cp two/*.yaml three/japaneast-1.yaml .
serve westus2-1
serve westeurope-1
ready westeurope-1
health westus2 up
health westeurope up
#run install.md#forming-a-cluster
#run delegate.md#1.-add-the-records
#run plan.md#applying-a-change
#run plan.md#applying-a-change

#run services.md#adding-a-region
serve japaneast-1
ready japaneast-1
health japaneast up
# The region was added without a backend, and its direct name must not hide that.
shows no_local_backend curl -si -H "Host: contoso-japaneast-01.direct.gtm.test" http://127.0.0.3:8080/
#run services.md#adding-a-region
[ "$(answer 133.11.0.0/16)" = 127.0.0.3 ]

#run disable-region.md#check-where-the-clients-would-go
#run disable-region.md#with-the-command-line
refused shows 127.0.0.2 answer $europe
get 127.0.0.2 /
#run disable-region.md#with-the-command-line
[ "$(answer $europe)" = 127.0.0.2 ]
#run disable-region.md#with-curl
#run disable-region.md#with-curl
shows token:maintenance meridian location show westeurope
refused shows 127.0.0.2 answer $europe
#run disable-region.md#with-curl
[ "$(answer $europe)" = 127.0.0.2 ]
meridian token delete maintenance
#run disable-region.md#returning-gradually
[ "$(answer $europe)" = 127.0.0.2 ]
#run services.md#removing-a-region
#run plan.md#editing-single-objects
shows 3 meridian profile show contoso -o json --query ttl

# From here on, the plan comes from the file, which is init's default.
meridian plan apply three/service.yaml --overwrite --reason "the file wins"
cp three/service.yaml three/westus2-1.yaml .
NODE=westus2-1
#run upgrading.md#upgrading
ready westus2-1
member westus2-1 alive
health westus2 up
ttl 5

#run security.md#rotating-the-gossip-key
#run security.md#rotating-the-gossip-key
NEW=$(key '!') OLD=$(key '')
#run security.md#rotating-the-gossip-key
[ "$(key '')" != null ] && [ "$(key '!')" = null ] || exit 1
#run security.md#rotating-the-gossip-key
#run security.md#secrets
#run security.md#access-and-secrets
MERIDIAN_SERVERS=127.0.0.1:8053
meridian --token-file prometheus.token status --ready
refused meridian --token-file prometheus.token location disable westus2 --reason "not allowed"
#run security.md#tokens-for-teams
MERIDIAN_SERVERS=127.0.0.1:8053
refused meridian --token-file pay.token nodes
meridian --token-file oncall.token token delete pay-team
#run security.md#tokens
MERIDIAN_SERVERS=127.0.0.1:8053
refused meridian --token-file prometheus.token nodes
MERIDIAN_SERVERS=unix://$PWD/westus2-1.sock
meridian token delete oncall

#run runbooks.md#the-name-does-not-resolve
#run runbooks.md#clients-are-sent-far-away
#run runbooks.md#a-backend-misbehaves
uses /eu
#run runbooks.md#a-backend-misbehaves
uses /us
#run runbooks.md#a-backend-misbehaves
uses /eu
#run runbooks.md#a-backend-misbehaves
uses /us
#run runbooks.md#a-backend-misbehaves
uses /eu

#run runbooks.md#automatic-steering-is-making-things-worse
#run runbooks.md#automatic-steering-is-making-things-worse
shows "sessions are lost" meridian --server "unix://$PWD/westeurope-1.sock" profile show contoso
#run runbooks.md#automatic-steering-is-making-things-worse
#run runbooks.md#automatic-steering-is-making-things-worse
refused shows steeringStopped meridian --server "unix://$PWD/westeurope-1.sock" profile show contoso

#run runbooks.md#health-status-is-wrong
#run runbooks.md#health-status-is-wrong
refused shows 127.0.0.2 answer $europe
#run runbooks.md#health-status-is-wrong
retry shows 127.0.0.2 answer $europe
#run runbooks.md#health-status-is-wrong
#run runbooks.md#health-status-is-wrong

#run drills.md#starting-and-stopping
refused shows 127.0.0.3 answer 133.11.0.0/16
get 127.0.0.3 /
#run drills.md#starting-and-stopping
#run drills.md#the-report
grep -q japaneast report.html

sed -i 's/ttl: 5/ttl: 6/' service.yaml
ttl 6
sed -i 's/ttl: 6/ttl: 7/' service.yaml
ttl 7
#run runbooks.md#a-plan-is-wrong
ttl 6
#run runbooks.md#a-plan-is-wrong
VERSION=$(meridian plan history -o json --query 'plans[3].version.text' | tr -d '"')
#run runbooks.md#a-plan-is-wrong
ttl 5

crash westus2-1
#run runbooks.md#a-region-is-lost
refused shows 127.0.0.1 answer $america
refused meridian location set japaneast sku.capacity=2 --reason "needs the primary"
#run runbooks.md#the-primary-is-lost
meridian location set japaneast sku.capacity=2 --reason "has a primary again"
#run runbooks.md#the-primary-is-lost
sed -i -E 's/"ttl": ?5/"ttl": 4/' plan/service.json
#run runbooks.md#the-primary-is-lost
shows 4 meridian profile show contoso -o json --query ttl
#run runbooks.md#the-network-is-split
serve westus2-1
ready westus2-1
member westus2-1 alive
health westus2 up
#run runbooks.md#a-region-is-lost
retry shows 127.0.0.1 answer $america

crash japaneast-1
member japaneast-1 dead
#run runbooks.md#a-node-is-permanently-lost
rm -r data/japaneast-1
NODE=japaneast-1
#run runbooks.md#a-node-has-lost-its-data-directory
member japaneast-1 alive
ready japaneast-1

#run runbooks.md#finding-out-what-happened
#run audit.md#listing-entries
DATA_DIR=data/westus2-1
#run audit.md#verifying-the-files

sed -i -E 's|"path": ?"/orders"|&, "subscriptionRequired": true|' plan/service.json
meridian plan apply plan/service.json --reason "protect the API"
meridian subscription create fabrikam --api orders >fabrikam.keys
echo hush | meridian secret set backend-key --reason "must be restored"
meridian location disable japaneast --for 1h --reason "must be restored"
#run runbooks.md#taking-a-backup
shows createBackup meridian audit -o json
mkdir unpacked
(cd unpacked && tar xzf ../meridian.tar.gz && sha256sum --check --quiet SHA256SUMS)
for old in westus2-1 westeurope-1 japaneast-1; do crash $old; done
configure new --node "West US 2=127.0.0.4" --node "West Europe=127.0.0.5"
sed '/^service:/d; s/westus2-1/new-us/' new/westus2-1.yaml >new-us.yaml
sed 's/westeurope-1/new-eu/' new/westeurope-1.yaml >new-eu.yaml
sed 's/secrets.key/gossip.key/' new-us.yaml >wrong-key.yaml
refused meridian restore meridian.tar.gz -c wrong-key.yaml
NODE=new-us NODE_FILE=new-us.yaml
#run runbooks.md#restoring-a-backup
MERIDIAN_SERVERS=unix://$PWD/new-eu.sock
ready new-us
serve new-eu
ready new-eu
retry get 127.0.0.5 "/orders/7?subscription-key=$(head -1 fabrikam.keys)"
refused get 127.0.0.5 /orders/7
shows backend-key meridian secret list
shows "must be restored" meridian location show japaneast
refused shows westus2-1 meridian nodes
meridian location set japaneast sku.capacity=1 --reason "the restored node is the primary"
#run runbooks.md#restoring-a-backup
