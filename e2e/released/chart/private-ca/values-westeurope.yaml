# These are the Helm values for westeurope. The chart's values.yaml lists all settings.
edition: 2  # selects the defaults of the node files
location: "westeurope"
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
    loadBalancerIP: "198.51.100.7"

cluster:
  loadBalancer: "eu.example.com:7000"  # point this name to the Service meridian-cluster
  join: ["203.0.113.11:7946"]

gateway:
  enabled: false
