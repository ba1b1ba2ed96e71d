# yaml-language-server: $schema=../schema/service.json
# Three locations with listed gateways. contoso.gtm.example.com resolves to the nearest one.
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
locations:
  - name: West US 2
    primary: true
    minHealthyGateways: 1
    gateways:
      - {name: westus2-1, addresses: [198.51.100.20, "2001:db8::20"], port: 443, tls: true}
      - {name: westus2-2, addresses: [198.51.100.21, "2001:db8::21"], port: 443, tls: true}
  - name: West Europe
    gateways: [{name: westeurope-1, addresses: [203.0.113.30, "2001:db8::30"], port: 443, tls: true}]
  - name: Tokyo DC                       # not a cloud region, so it needs coordinates
    latitude: 35.6
    longitude: 139.7
    disableGateway: true
    gateways: [{name: tokyo-1, addresses: [192.0.2.40, "2001:db8::40"], port: 443, tls: true}]
profiles:
  - name: contoso                        # the gateway profile, which gets one endpoint per location
    trafficRoutingMethod: Performance
  - name: eu-first
    trafficRoutingMethod: Priority
    endpoints:
      - {name: eu, location: West Europe}
      - {name: rest, profile: contoso}
safety: {minEnabledLocations: 2}
