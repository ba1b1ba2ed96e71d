# The plan of the cluster in compose.yaml.
name: contoso
zone: gtm.test
nameServers:
  - {name: ns1.gtm.test, addresses: [172.30.0.11]}
  - {name: ns2.gtm.test, addresses: [172.30.0.12]}
  - {name: ns3.gtm.test, addresses: [172.30.0.13]}
locations:
  - {name: West US 2, primary: true, sku: {capacity: 1}}
  - {name: West Europe, sku: {capacity: 1}}
  - {name: Southeast Asia, sku: {capacity: 1}}
backends:
  - {name: app-us, url: "http://172.30.0.21:8080", region: West US 2}
  - {name: app-eu, url: "http://172.30.0.22:8080", region: West Europe}
  - {name: app-asia, url: "http://172.30.0.23:8080", region: Southeast Asia}
  - {name: app, type: Pool, pool: {services: [{id: app-us}, {id: app-eu}, {id: app-asia}], prefer: region}}
apis:
  - {name: app, path: /, backend: app}
