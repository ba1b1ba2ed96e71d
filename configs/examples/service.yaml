# yaml-language-server: $schema=../schema/service.json
# A minimal service document: one zone, and one name with two endpoints.
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    endpoints:
      - {name: us, target: 198.51.100.20}
      - {name: eu, target: 203.0.113.30}
