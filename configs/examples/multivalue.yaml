# yaml-language-server: $schema=../schema/service.json
# The MultiValue method returns several healthy addresses in one answer.
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
profiles:
  - name: shop
    trafficRoutingMethod: MultiValue
    maxReturn: 2
    ttl: 10
    endpoints:
      - {name: a, target: 198.51.100.20}
      - {name: b, target: 198.51.100.21}
      - {name: c, target: 203.0.113.30}
      - {name: a6, target: "2001:db8::20"}
      - {name: b6, target: "2001:db8::21"}
