# yaml-language-server: $schema=../schema/service.json
# A cluster of three locations. The nodes register their gateways automatically.
# Their node files are node-westus2.yaml, node-westeurope.yaml and node-tokyo.yaml.
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
locations:
  - name: West US 2
    primary: true
    sku: {capacity: 2}                                  # expected number of gateway nodes
    zones: ["1", "2"]
    unitCapacity: {requestsPerSecond: 2000}             # load that one node can handle
  - name: West Europe
    sku: {capacity: 1}
    unitCapacity: {requestsPerSecond: 2000}
  - name: Tokyo DC                                      # returned only to clients in internalNetworks
    latitude: 35.6
    longitude: 139.7
    sku: {capacity: 1}
    virtualNetworkType: Internal
    internalNetworks: [10.0.0.0/8, "fd00::/8"]
primaryNode: westus2-1                                  # the only node that writes the plan
nodeKeys:                                               # trusted by nodes with cluster.trust: pinned
  - {name: westus2-1, key: nWGxne/9WmC6hEr0kuwsxERJxWl7MmkZcDusAxyuf2A=}
  - {name: westeurope-1, key: "3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c"}
  - {name: tokyo-1, key: "5b0c9fd1e7a2468c93b1f0d2a4c68e70"}   # a node ID instead of a public key
profiles:
  - name: contoso                                       # the gateway profile, with West US 2 and West Europe
    trafficRoutingMethod: Performance
  - name: intranet                                      # Tokyo for internal clients, the other locations for everyone else
    trafficRoutingMethod: Subnet
    endpoints:
      - {name: tokyo, location: Tokyo DC, subnets: [{first: 10.0.0.0, scope: 8}, {first: "fd00::", scope: 8}]}
      - {name: rest, profile: contoso}
safety: {minEnabledLocations: 1, maxShiftPerMinute: 50%}
drills:
  - name: weekly-westeurope
    location: West Europe
    mode: drain
    for: 15m
    window: {days: [Tuesday], start: "10:00", duration: 1h, timeZone: Europe/Berlin}
    blocked: [{from: "2026-12-20", to: "2027-01-06"}]
    hypothesis: {maxErrorRate: 0.001, maxShiftTime: 90s, maxP99: 400ms}
    signals:
      block: [{name: pager, url: "https://pager.example.com/quiet"}]
      abort: [{name: checkout, metric: checkout_error_rate, op: <, threshold: 0.02, every: 1s, failures: 2}]
