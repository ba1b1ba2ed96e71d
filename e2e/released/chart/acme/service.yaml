# This service document describes www.gtm.example.com and is shared by all nodes.
# It is only read at the first start. To change it later, run `meridian plan apply`.
edition: 2  # selects the defaults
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
    sku: {capacity: 2}

# These are your servers. Each gateway checks their health and uses the nearest healthy one.
backends:
  - name: service1
    url: "http://orders.shop.svc:8080"
    resolve: kubernetes  # the ready pods of this Service in the gateway's own cluster
  - name: nearest
    type: Pool
    pool:
      healthOf: location  # withdraw a location from DNS if its Service has no ready pods
      services:
        - id: service1

# This API forwards every request to the pool. Add more APIs to route by host or path.
apis:
  - {name: default, path: /, backend: nearest}

# Certificates are ordered from Let's Encrypt and renewed automatically.
certificates:
  termsAgreed: true

profiles:
  - name: www
    # Each client is sent to the healthy location with the lowest latency.
    trafficRoutingMethod: Performance
