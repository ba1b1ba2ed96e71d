# These are the Helm values for westus2. The chart's values.yaml lists all settings.
location: "westus2"
fullnameOverride: meridian  # part of the node names, including primaryNode in service.yaml

image:
  repository: "example/meridian"
  tag: "v1"

plan:
  source: file
  maxTTL: 10  # the largest TTL in service.yaml

# Some providers, such as AWS, need annotations instead of loadBalancerIP.
# See docs/start/kubernetes.md.
dns:
  service:
    loadBalancerIP: "203.0.113.10"

cluster:
  loadBalancer: "203.0.113.11:7946"
  join: ["eu.example.com:7000"]
  service:
    loadBalancerIP: "203.0.113.11"

core:
  nodeConfig:
    probe:
      limitFastProbes: true  # keeps health checks from overloading a stalled server

gateway:
  replicas: 2
  lateRequestTimeout: 60  # a stopping gateway waits for browsers, which keep an address for a minute
  nodeConfig:
    probe:
      limitFastProbes: true
  tls:
    enabled: true
    existingSecret: meridian-tls

rbac:
  backendNamespaces: ["shop"]  # these must exist
