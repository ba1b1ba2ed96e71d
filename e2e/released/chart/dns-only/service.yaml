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

# Every profile inherits these keys, unless it sets them.
profileDefaults:
  steering: observe  # only report errors, hangs and overload, because sessions or data are tied to a region
  singleActive: true  # a Priority profile uses one location at a time

profiles:
  - name: www
    # All clients are sent to the first healthy location.
    trafficRoutingMethod: Priority
    singleActive: true  # DNS returns only one location at a time
    steering: apply  # move requests away from failing servers within the active location
    # Health checks of your servers.
    # monitorConfig:
      # path: /health
