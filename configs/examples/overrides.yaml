# yaml-language-server: $schema=../schema/service.json
# Overrides the geolocation databases for some client networks, and adds measured latencies.
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
geo:
  overrides:
    - {cidr: 192.0.2.0/24, code: US-WA}
    - {cidr: "2001:db8:1::/48", location: West Europe}
    - {cidr: 203.0.113.64/26, code: JP, latitude: 35.6, longitude: 139.7}
  latency: latency.csv          # measured round-trip times
profiles:
  - name: shop
    trafficRoutingMethod: Performance
    endpoints:
      - {name: us, target: 198.51.100.20, endpointLocation: West US 2}
      - {name: eu, target: 203.0.113.30, endpointLocation: West Europe}
