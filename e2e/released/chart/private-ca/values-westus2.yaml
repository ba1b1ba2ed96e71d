# These are the Helm values for westus2. The chart's values.yaml lists all settings.
edition: 2  # selects the defaults of the node files
location: "westus2"
fullnameOverride: meridian  # part of the node names, including primaryNode in service.yaml

image:
  repository: "example/meridian"
  tag: "v1"

plan:
  source: api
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

gateway:
  replicas: 2
  tls:
    enabled: true
    existingSecret: meridian-tls

rbac:
  backendNamespaces: ["shop"]  # these must exist
