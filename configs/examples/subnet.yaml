# yaml-language-server: $schema=../schema/service.json
# The Subnet method routes by the client's network. An endpoint without subnets serves all other clients.
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
profiles:
  - name: shop
    trafficRoutingMethod: Subnet
    ttl: 60
    endpoints:
      - name: office
        target: 198.51.100.20
        subnets:
          - {first: 192.0.2.0, scope: 24}
          - {first: 203.0.113.64, last: 203.0.113.80}
          - {first: "2001:db8:1::", scope: 48}
      - {name: everybody, target: 198.51.100.21}
