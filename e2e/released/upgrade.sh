# shellcheck shell=bash disable=SC2154
# Read by nodes.sh: takes the upgrade steps of CHANGELOG.md in the files that users write. Stored data is not touched.

# 0.7.0 has removed these keys from the node file.
sed -i 's/limitFastProbes: true, //; s/, auditView: cluster//' japaneast-1.yaml

# This node keeps the earlier default, so that only its stored data closes its admin API.
[ ! -e closed.yaml ] || sed -i 's/^admin: {/&auth: auto, /' closed.yaml

# These documents have no edition. They need the keys that the migration lists when it holds them.
[ ! -e closed-service.yaml ] || echo 'generatedNames: all' >> closed-service.yaml
gateway_profile='{name: solo, trafficRoutingMethod: Performance, monitorConfig: {path: /status-0123456789abcdef}}'
sed -i -E "s/(name: sticky-[1-3]), url/\1, hostHeader: backend, url/; /^profiles:/ s|\]\$|, $gateway_profile]|" \
  alone-service.yaml
cat >> alone-service.yaml << END
generatedNames: all
profileDefaults: {steering: observe}
geo: {learn: observe}
END
if [ -d alone-teams ]; then # one of its profiles has steering: apply
  sed -i -E 's/(, backend: sticky(-1)?)/\1, secondAttempt: false/' \
    alone-service.yaml alone-teams/*.yaml
fi
[ "$release" != 0.5.0 ] || sed -i 's/^    port     = 25$/&\n    timeout_in_seconds = 10/' "$unpacked/terraform/main.tf"
