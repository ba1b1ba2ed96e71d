# yaml-language-server: $schema=../schema/service.json
# The Weighted method distributes clients by weight. Each client keeps getting the same endpoint.
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
profiles:
  - name: shop
    trafficRoutingMethod: Weighted
    endpoints:
      - {name: blue, target: 198.51.100.20, weight: 95}
      - {name: green, target: 198.51.100.21, weight: 5}
      - {name: old, target: 198.51.100.22, endpointStatus: Disabled}
