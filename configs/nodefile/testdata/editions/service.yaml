# The table in docs/reference/editions.md lists what the latest edition changes in this file.
name: proxied
zone: example.com
nameServers: [{name: ns1.example.net}, {name: ns2.example.net}]
locations:
  - {name: nodes, sku: {capacity: 1}, primary: true}
  - {name: servers, gateways: [{name: web, addresses: [192.0.2.1]}]}
backends:
  - {name: app, url: "http://192.0.2.5", probe: {}}
apis:
  - {name: default, path: /, backend: app}
profiles:
  - name: proxied
    trafficRoutingMethod: Priority
    singleActive: true
    endpoints: [{name: a, location: nodes}]
  - name: direct
    trafficRoutingMethod: Priority
    endpoints: [{name: target, target: 192.0.2.6}]
notifications:
  - {name: chat, type: Webhook, url: "https://example.net/hook"}
