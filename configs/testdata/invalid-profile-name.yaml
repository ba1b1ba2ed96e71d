name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
profiles:
  - {name: "shop.", trafficRoutingMethod: Weighted, endpoints: [{name: a, target: 192.0.2.1}]}
  - {name: "a*", trafficRoutingMethod: Weighted, endpoints: [{name: a, target: 192.0.2.1}]}
