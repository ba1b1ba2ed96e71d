# yaml-language-server: $schema=../schema/service.json
# The Geographic method routes by the client's location. The most specific matching code wins.
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
profiles:
  - name: shop
    trafficRoutingMethod: Geographic
    geographic: fallback        # use strict for Azure's behavior, which has no failover
    ttl: 60
    endpoints:
      - {name: de, target: 203.0.113.30, geoMapping: [DE, AT, CH]}
      - {name: eu, target: 203.0.113.31, geoMapping: [GEO-EU]}
      - {name: washington, target: 198.51.100.20, geoMapping: [US-WA, US-OR]}
      - {name: world, target: 198.51.100.21, geoMapping: [WORLD]}
