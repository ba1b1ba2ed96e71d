# A document with the importers' placeholders for the name servers.
name: imported
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [192.0.2.1]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.1]}
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    endpoints:
      - {name: west, target: west.example.net}
      - {name: europe, target: europe.example.net}
