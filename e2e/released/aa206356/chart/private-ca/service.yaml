# This service document describes www.gtm.example.com and is shared by all nodes.
# To apply changes, run `helm upgrade` in the primary's region.
name: www
zone: gtm.example.com

# These must match the NS records in the parent zone.
nameServers:
  - {name: ns1.gtm.example.com, addresses: ["203.0.113.10"]}
  - {name: ns2.gtm.example.com, addresses: ["198.51.100.7"]}

# The primary distributes this document to the other nodes.
primaryNode: westus2-meridian-core-0

# Each node registers its own gateway, and sku.capacity is the number of gateways to expect.
# Your own servers belong under backends, so that clients cannot bypass the gateways.
# To stop sending clients to a location, run `meridian location disable NAME`.
locations:
  - name: westus2
    sku: {capacity: 2}
  - name: westeurope
    disableGateway: true  # this location only runs name servers

# These are your servers. Each gateway checks their health and uses the nearest healthy one.
backends:
  - name: westus2-backend1
    url: "http://orders.shop.svc:8080"
    resolve: kubernetes  # the ready pods of this Service in the gateway's own cluster
    region: westus2
  - name: nearest
    type: Pool
    pool:
      prefer: region
      healthOf: location  # withdraw a location from DNS if its Service has no ready pods
      services:
        - id: westus2-backend1

# This API forwards every request to the pool. Add more APIs to route by host or path.
apis:
  - {name: default, path: /, backend: nearest}

safety:
  maxTeamTTL: 120  # restarts wait for the largest ttl, so a team's token cannot set a larger one

geo:
  learn: apply  # route by measured latency where it is known; see `meridian latency`
  # beacon: true  # also measure latency from your users' browsers

profiles:
  - name: www
    # Each client is sent to the healthy location with the lowest latency.
    trafficRoutingMethod: Performance
    ttl: 10  # seconds for which resolvers may cache an answer
    clientCacheTime: 30s  # some clients ignore a shorter TTL, so steering waits this long for them
    steering: apply  # move traffic away from errors, hangs and overload; see `meridian steering`
    # Health checks of the gateways.
    monitorConfig:
      intervalInSeconds: 10
      timeoutInSeconds: 3  # a shorter one takes brief pauses for failures
      fastInterval: 250ms  # time between probes while a failure is suspected
      # The gateways' certificate is not issued by a CA that the system trusts.
      tls: {validateCertificateChain: false}
    endpoints:
      - {name: westus2, location: westus2}
