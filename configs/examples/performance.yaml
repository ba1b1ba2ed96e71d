# yaml-language-server: $schema=../schema/service.json
# The Performance method returns the available endpoint that is nearest to the client.
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
profiles:
  - name: shop
    trafficRoutingMethod: Performance
    endpoints:
      - {name: us, target: 198.51.100.20, endpointLocation: West US 2}
      - {name: eu, target: 203.0.113.30, endpointLocation: westeurope}     # a region's ID works as well as its name
      - {name: asia, target: 192.0.2.40, endpointLocation: Southeast Asia}
