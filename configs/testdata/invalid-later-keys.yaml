name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
backends: [{name: a, url: "https://192.0.2.1", credentials: {managedIdentity: {}}}]
locations:
  - {name: West US 2, sku: {capacity: 2}, gateways: [{name: g, addresses: [192.0.2.1]}]}
safety: {maxShiftPerMinute: 50%}
