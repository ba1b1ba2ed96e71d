# This service document describes www.gtm.example.com and is shared by all nodes.
# It is only read at the first start. To change it later, run `meridian plan apply`.
name: www
zone: gtm.example.com

# These must match the NS records in the parent zone.
nameServers:
  - {name: ns1.gtm.example.com, addresses: ["203.0.113.10"]}
  - {name: ns2.gtm.example.com, addresses: ["198.51.100.7"]}

# The primary distributes this document to the other nodes.
primaryNode: westus2-meridian-core-0

# DNS answers contain the servers listed under gateways, and clients connect to them
# directly. If you add Meridian's own gateways later, move these servers to backends.
# To stop sending clients to a location, run `meridian location disable NAME`.
locations:
  - name: westus2
    gateways:
      - {name: westus2-www1, addresses: ["203.0.113.20"], port: 80}
  - name: westeurope
    gateways:
      - {name: westeurope-www1, addresses: ["198.51.100.20"], port: 80}

safety:
  maxTeamTTL: 120  # restarts wait for the largest ttl, so a team's token cannot set a larger one

geo:
  learn: apply  # route by measured latency where it is known; see `meridian latency`

profiles:
  - name: www
    # All clients are sent to the first healthy location.
    trafficRoutingMethod: Priority
    singleActive: true  # DNS returns only one location at a time
    ttl: 30  # seconds for which resolvers may cache an answer
    steering: apply  # move traffic away from errors, hangs and overload; see `meridian steering`
    # Health checks of your servers.
    monitorConfig:
      intervalInSeconds: 10
      timeoutInSeconds: 5
      fastInterval: 500ms  # time between probes while a failure is suspected
      path: /
