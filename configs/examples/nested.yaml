# yaml-language-server: $schema=../schema/service.json
# Nested profiles. The outer profile picks the nearest continent, and the inner ones choose by weight or priority.
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
profiles:
  - name: shop
    trafficRoutingMethod: Performance
    endpoints:
      - {name: us, profile: us.shop, endpointLocation: West US 2, minChildEndpoints: 2}
      - {name: eu, profile: eu.shop, endpointLocation: West Europe}
  - name: us.shop
    trafficRoutingMethod: Weighted
    monitorConfig: {protocol: HTTP, port: 80, path: /status}
    endpoints:
      - {name: a, target: 198.51.100.20, weight: 50}
      - {name: b, target: 198.51.100.21, weight: 50}
      - {name: c, target: 198.51.100.22, weight: 1}
  - name: eu.shop
    trafficRoutingMethod: Priority
    monitorConfig: {protocol: TCP, port: 443}
    endpoints:
      - {name: live, target: 203.0.113.30}
      - {name: standby, target: 203.0.113.31}
