# yaml-language-server: $schema=../schema/service.json
# An active/passive service: only one location's backends get requests at a time.
# Run a witness in a third location, so that the standby takes over automatically if a region is lost.
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
locations:
  - {name: West US 2, primary: true, sku: {capacity: 1}}
  - {name: West Europe, sku: {capacity: 1}}
backends:
  # Without a probe, a failed backend would not cause a failover.
  - {name: us, url: "http://10.0.1.5:8080", region: West US 2, probe: {path: /health}}
  - {name: eu, url: "http://10.0.2.5:8080", region: West Europe, probe: {path: /health}}
  - {name: orders, type: Pool, pool: {services: [{id: us}, {id: eu}]}}
apis:
  - {name: orders, path: /, backend: orders}
profiles:
  - name: contoso
    trafficRoutingMethod: Priority
    singleActive: true
    failoverDelay: 30s  # longer than a restart of the application
    endpoints:
      - {name: us, location: West US 2, priority: 1}
      - {name: eu, location: West Europe, priority: 2}
